package state

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
)

// FormerPasswordsVersion is the first Version that has FormerPasswords.
const FormerPasswordsVersion = 6

// FormerPasswords has fingerprints of the hashes of a user's last passwords, the newest first. By them
// an import of an old file leaves a password that has been replaced since, as after a theft. They outlast
// a removal, so such a file neither adds a leaver again nor gives the number's next holder the leaver's password.
type FormerPasswords string

const (
	hashPrintSize  = 8                  // hex digits
	maxFormer      = 64 * hashPrintSize // 16 passwords with all their hashes
	maxFormerUsers = 200_000            // from which a removed user's are dropped
)

func hashPrint(hash string) string {
	sum := sha256.Sum256([]byte(hash))
	return hex.EncodeToString(sum[:hashPrintSize/2])
}

// Has reports whether one of some hashes is that of a former password.
func (f FormerPasswords) Has(hashes []string) bool {
	for rest := string(f); len(rest) >= hashPrintSize; rest = rest[hashPrintSize:] {
		if slices.ContainsFunc(hashes, func(hash string) bool { return hash != "" && strings.HasPrefix(rest, hashPrint(hash)) }) {
			return true
		}
	}
	return false
}

// After returns f after a user's hashes have changed. Passwords with a hash in common are the same.
func (f FormerPasswords) After(old, next []string) FormerPasswords {
	if slices.ContainsFunc(old, func(hash string) bool { return slices.Contains(next, hash) }) {
		return f
	}
	for _, hash := range slices.Compact(slices.Sorted(slices.Values(old))) {
		f = FormerPasswords(hashPrint(hash)) + f
	}
	return f[:min(len(f), maxFormer)]
}

// UserFormerPasswords is a record of a snapshot.
type UserFormerPasswords struct {
	IMPI      string          `cbor:"i"`
	Passwords FormerPasswords `cbor:"p"`
}

func (u *UserFormerPasswords) validate() error {
	return firstError(checkText("IMPI", u.IMPI, maxName), checkRange("the size of former passwords", len(u.Passwords), 0, maxFormer))
}

// FormerPasswords returns those of a subscriber.
func (s *State) FormerPasswords(impi string) FormerPasswords {
	f, _ := valueAt(s.dial.former, impi)
	return f
}

func (s Subscriber) hashes() (all []string) {
	for _, alg := range algorithms {
		all = append(all, s.HA1[alg.name], s.ShortHA1[alg.name])
	}
	return slices.DeleteFunc(all, func(hash string) bool { return hash == "" })
}

// noteFormerPassword follows the replacement of a subscriber.
func (c *change) noteFormerPassword(old, next Subscriber) {
	if c.s.Schema() < FormerPasswordsVersion {
		return
	}
	was := c.s.FormerPasswords(old.IMPI)
	if now := was.After(old.hashes(), next.hashes()); now != was {
		c.s.dial.putFormer(UserFormerPasswords{old.IMPI, now})
	}
}

// noteLastPassword follows the removal of a subscriber.
func (c *change) noteLastPassword(old Subscriber) {
	if c.s.dial.former.n >= maxFormerUsers {
		c.s.dial.putFormer(UserFormerPasswords{IMPI: old.IMPI})
		return
	}
	c.noteFormerPassword(old, Subscriber{})
}

func (p *dialPlan) putFormer(u UserFormerPasswords) {
	former := open(p.former)
	if u.Passwords == "" {
		former.remove(u.IMPI)
	} else {
		former.put(u.IMPI, u.Passwords)
	}
	p.former = former.fixed()
}
