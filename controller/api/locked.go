package api

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
)

// A secret that is missing is stored as a random one that nobody knows. It ends with a checksum,
// by which it is told from one that somebody has set.

// checksum returns as many hex digits as a text has, up to 64.
func checksum(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])[:min(len(text), 2*len(sum))]
}

func lockedHex(digits int) string {
	half := checksum(rand.Text() + rand.Text())[:digits/2]
	return half + checksum(half)
}

func isLockedHex(text string) bool {
	return text != "" && text[len(text)/2:] == checksum(text[:len(text)/2])
}

// LockedCredentials returns credentials that no password fits. They mark a user who has no password yet.
func LockedCredentials() Credentials { return Credentials{MD5: lockedHex(32), SHA256: lockedHex(64)} }

// Locked reports whether c has a hash of LockedCredentials.
func (c Credentials) Locked() bool { return isLockedHex(c.MD5) || isLockedHex(c.SHA256) }

// PendingCredentials returns locked credentials that mark a user whose import is not finished.
func PendingCredentials() Credentials {
	sha := lockedHex(64)
	return Credentials{MD5: checksum(sha)[:32], SHA256: sha}
}

// Pending reports whether c has the form of PendingCredentials.
func (c Credentials) Pending() bool {
	return len(c.SHA256) == 64 && c.MD5 == checksum(c.SHA256)[:32]
}

// LockedAKA returns keys that no SIM has. They mark a user whose SIM is not stored yet.
func LockedAKA() *AKA {
	keys := lockedHex(64)
	return &AKA{K: keys[:32], OPc: keys[32:]}
}

// Locked reports whether a has the keys of LockedAKA.
func (a AKA) Locked() bool { return isLockedHex(a.K + a.OPc) }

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
