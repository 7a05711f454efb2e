package voicemail

import (
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"strings"
	"time"
)

// A mailbox is locked while it has had maxAttempts wrong PINs within lockoutWindow.
const (
	maxAttempts   = 6
	lockoutWindow = 15 * time.Minute
	pinIterations = 20_000
)

var (
	errPIN      = errors.New("a PIN must have 4 to 12 digits")
	errWrongPIN = errors.New("wrong PIN")
	errLocked   = errors.New("the mailbox is locked after too many wrong PINs")
)

func validPIN(pin string) bool {
	return len(pin) >= 4 && len(pin) <= 12 && strings.Trim(pin, "0123456789") == ""
}

// pinHash is a PIN under PBKDF2 with SHA-256.
type pinHash struct {
	Salt string `json:"salt"`
	Key  []byte `json:"key"`
}

func hashPIN(pin string) pinHash {
	salt := rand.Text()
	return pinHash{Salt: salt, Key: deriveKey(pin, salt)}
}

func deriveKey(pin, salt string) []byte {
	key, _ := pbkdf2.Key(sha256.New, pin, []byte(salt), pinIterations, sha256.Size) // nil in FIPS mode, for a short PIN
	return key
}

func (h *pinHash) matches(pin string) bool {
	return len(h.Key) > 0 && subtle.ConstantTimeCompare(deriveKey(pin, h.Salt), h.Key) == 1
}

// HasPIN reports whether a PIN is set.
func (b *Mailbox) HasPIN() bool { return b.pin != nil }

// authenticate checks a PIN. The attempt is stored first, and counted afterwards, so that
// simultaneous calls get no more attempts than consecutive ones.
func (b *Mailbox) authenticate(ctx context.Context, pin string) error {
	switch {
	case !b.Enabled || !b.HasPIN():
		return errWrongPIN
	case len(b.attempts) >= maxAttempts:
		return errLocked
	}
	if err := b.put(ctx, record(attemptPrefix+rand.Text()[:10], true, lockoutWindow)); err != nil {
		return err
	}
	now, err := Open(ctx, b.store, b.User)
	switch {
	case err != nil:
		return err
	case len(now.attempts) > maxAttempts:
		return errLocked
	case !b.pin.matches(pin):
		return errWrongPIN
	}
	return b.put(ctx, deletions(now.attempts...)...)
}
