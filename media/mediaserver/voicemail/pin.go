package voicemail

import (
	"cmp"
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/service/dialplan"
	"bellwether/media/mediaserver/kv"
)

const (
	maxAttempts   = 6
	pinIterations = 20_000
)

// origin is where a login comes from.
type origin int

const (
	inside origin = iota
	outside
	origins // their number
)

// A mailbox is locked for an origin while it has had maxAttempts wrong PINs from there within the
// window. Anybody can call from outside, where six tries a day take years for four digits.
var lockouts = [origins]struct {
	prefix string // of the records of failed logins
	window time.Duration
}{
	inside:  {attemptPrefix, 15 * time.Minute},
	outside: {attemptPrefix + "outside/", 24 * time.Hour},
}

var (
	errPIN        = errors.New("a PIN must have 4 to 12 digits")
	errWrongPIN   = errors.New("wrong PIN")
	errTrivialPIN = fmt.Errorf("%w: the caller has entered a trivial one, which is refused from outside", errWrongPIN)
	errNoPIN      = fmt.Errorf("%w: the mailbox has none", errWrongPIN)
	errLocked     = errors.New("the mailbox is locked after too many wrong PINs")
)

func validPIN(pin string) bool {
	return len(pin) >= 4 && len(pin) <= 12 && strings.Trim(pin, "0123456789") == ""
}

// trivialPIN reports whether a PIN is among the first guesses for a mailbox number: a row of digits,
// one or two digits repeated, or the number itself, its end, repeated or filled with zeros.
func trivialPIN(pin, number string) bool {
	repeats := func(part string) bool { return strings.HasPrefix(strings.Repeat(part, len(pin)), pin) }
	return strings.Contains("012345678901234567890", pin) || strings.Contains("098765432109876543210", pin) ||
		repeats(pin[:min(2, len(pin))]) || repeats(number) || strings.HasSuffix(number, pin) || strings.Trim(pin, "0") == strings.Trim(number, "0")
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

// IsTrivialPIN reports whether a PIN of a user's mailbox is refused from outside.
func IsTrivialPIN(pin, user string) bool { return trivialPIN(pin, dialplan.UserOf(user)) }

// HasPIN reports whether a PIN is set.
func (b *Mailbox) HasPIN() bool { return b.pin != nil }

// PINMissing reports whether the mailbox asks for a PIN and accepts none.
func (b *Mailbox) PINMissing() bool { return b.HasPIN() && len(b.pin.Key) == 0 }

// IsPIN reports whether a PIN is the stored one. It counts no attempt, so it is only for an administrator.
func (b *Mailbox) IsPIN(pin string) bool { return b.HasPIN() && b.pin.matches(pin) }

// LockedUntil returns when the lockouts of the phones and of outside callers end; zero for none.
func (b *Mailbox) LockedUntil() (phones, outsideCallers time.Time) {
	return b.lockedUntil(inside), b.lockedUntil(outside)
}

func (b *Mailbox) lockedUntil(from origin) time.Time {
	if len(b.attempts[from]) < maxAttempts {
		return time.Time{}
	}
	latestFirst := slices.SortedFunc(slices.Values(b.attempts[from]), func(x, y kv.Record) int { return cmp.Compare(y.TTL, x.TTL) })
	return time.Now().Add(latestFirst[maxAttempts-1].TTL).UTC().Round(time.Second)
}

// unlock returns the deletions of the failed logins from an origin.
func (b *Mailbox) unlock(from origin) (records []kv.Record) {
	for _, r := range b.attempts[from] {
		records = append(records, deletions(r.Name)...)
	}
	return records
}

// authenticate checks a PIN. The attempt is stored first, and counted afterwards, so that
// simultaneous calls get no more attempts than consecutive ones.
func (b *Mailbox) authenticate(ctx context.Context, from origin, pin string) error {
	switch {
	case !b.Enabled || !b.HasPIN():
		return errNoPIN
	case len(b.attempts[from]) >= maxAttempts:
		return errLocked
	case from == outside && IsTrivialPIN(pin, b.User):
		return errTrivialPIN
	}
	if err := b.put(ctx, record(lockouts[from].prefix+rand.Text()[:10], true, lockouts[from].window)); err != nil {
		return err
	}
	now, err := Open(ctx, b.store, b.User)
	switch {
	case err != nil:
		return err
	case len(now.attempts[from]) > maxAttempts:
		return errLocked
	case !b.pin.matches(pin):
		return errWrongPIN
	}
	return b.put(ctx, now.unlock(from)...)
}
