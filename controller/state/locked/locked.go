// Package locked has the form of the secrets that nobody knows: those of a user who has no password
// or SIM yet, or is disabled. Whoever makes them and whoever reads them share it.
//
// It knows no subscriber, and cannot fail. Such a secret is random, and ends with a checksum, by
// which it is told from one that somebody has set. All texts are hex in lower case.
package locked

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"strings"
)

// PrintsSize is how many digits of a disabled user's SHA-256 hash precede the DisabledMark.
const PrintsSize = 24

// Checksum returns as many digits as a text has, up to 64.
func Checksum(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])[:min(len(text), 2*len(sum))]
}

// New returns a secret of some digits.
func New(digits int) string {
	half := Checksum(rand.Text() + rand.Text())[:digits/2]
	return half + Checksum(half)
}

// Is reports whether a secret has the form of New.
func Is(text string) bool {
	return text != "" && text[len(text)/2:] == Checksum(text[:len(text)/2])
}

// DisabledMark returns the end of the SHA-256 hash of a disabled user, whose MD5 hash is of New.
func DisabledMark(md5 string) string {
	sum := sha256.Sum256([]byte("disabled " + md5))
	return hex.EncodeToString(sum[:])[PrintsSize:]
}

// IsDisabled reports whether two hashes are those of a disabled user.
func IsDisabled(md5, sha string) bool { return sha != "" && strings.HasSuffix(sha, DisabledMark(md5)) }

// IsPending reports whether two hashes are those of a user whose import is not finished.
func IsPending(md5, sha string) bool { return len(sha) == 64 && md5 == Checksum(sha)[:32] }
