package api

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"bellwether/controller/state/locked"
)

// A secret that is missing is stored as a random one that nobody knows; see package locked.

// LockedCredentials returns credentials that no password fits. They mark a user who has no password yet.
func LockedCredentials() Credentials { return Credentials{MD5: locked.New(32), SHA256: locked.New(64)} }

// Locked reports whether c has a hash of LockedCredentials.
func (c Credentials) Locked() bool { return locked.Is(c.MD5) || locked.Is(c.SHA256) }

// PendingCredentials returns locked credentials that mark a user whose import is not finished.
func PendingCredentials() Credentials {
	sha := locked.New(64)
	return Credentials{MD5: locked.Checksum(sha)[:32], SHA256: sha}
}

// Pending reports whether c has the form of PendingCredentials.
func (c Credentials) Pending() bool { return locked.IsPending(c.MD5, c.SHA256) }

// LockedAKA returns keys that no SIM has. They mark a user whose SIM is not stored yet.
func LockedAKA() *AKA {
	keys := locked.New(64)
	return &AKA{K: keys[:32], OPc: keys[32:]}
}

// Locked reports whether a has the keys of LockedAKA.
func (a AKA) Locked() bool { return locked.Is(a.K + a.OPc) }

// LockedPIN returns 12 digits for a room whose PIN is not set yet.
func LockedPIN() string {
	random := decimal(rand.Text(), 9)
	return random + decimal(random, 3)
}

// IsLockedPIN reports whether a PIN has the form of LockedPIN, as one in 1,000 of that length has by chance.
func IsLockedPIN(pin string) bool { return len(pin) == 12 && pin[9:] == decimal(pin[:9], 3) }

// decimal returns some digits of the hash of a text.
func decimal(text string, digits int) string {
	sum := sha256.Sum256([]byte(text))
	all := fmt.Sprintf("%020d", binary.BigEndian.Uint64(sum[:]))
	return all[len(all)-digits:]
}
