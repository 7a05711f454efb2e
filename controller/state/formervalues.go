package state

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
)

// FormerValuesVersion is the first Version that has FormerValues.
const FormerValuesVersion = 6

// FormerValues has a Fingerprint of each password hash, SIM and name that a user has had, the newest first.
// By them an import of an old file leaves what has been replaced since, as after a theft. They outlast
// a removal, so such a file neither adds a leaver again nor gives the number's next holder the leaver's secrets.
type FormerValues string

const (
	printSize       = 8              // hex digits
	maxFormer       = 96 * printSize // 16 passwords with all their hashes, and as many SIMs and names
	maxRemovedUsers = 200_000        // whose FormerValues are kept
)

// Fingerprint returns that of a password's hash, of a SIM's K and OPc in hex, or of a name; "" for "".
func Fingerprint(value string) string {
	if value == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(value))
	return hex.EncodeToString(sum[:printSize/2])
}

// Has reports whether a Fingerprint is that of a former value.
func (f FormerValues) Has(fingerprint string) bool { return f.index(fingerprint) >= 0 }

func (f FormerValues) index(fingerprint string) int {
	for i := 0; i+printSize <= len(f); i += printSize {
		if string(f[i:i+printSize]) == fingerprint {
			return i
		}
	}
	return -1
}

// After returns f after a user's password, SIM or name has been stored again. A password has several
// values, its hashes, and is the same while one of them stays.
func (f FormerValues) After(old, next []string) FormerValues {
	old = slices.DeleteFunc(slices.Clone(old), func(value string) bool { return value == "" })
	if slices.ContainsFunc(old, func(value string) bool { return slices.Contains(next, value) }) {
		return f
	}
	slices.Sort(old)
	for _, value := range old {
		fingerprint := Fingerprint(value)
		if i := f.index(fingerprint); i >= 0 {
			f = f[:i] + f[i+printSize:]
		}
		f = FormerValues(fingerprint) + f
	}
	return f[:min(len(f), maxFormer)]
}

// UserFormerValues is a record of a snapshot.
type UserFormerValues struct {
	IMPI   string       `cbor:"i"`
	Values FormerValues `cbor:"p"`
}

func (u *UserFormerValues) validate() error {
	return firstError(checkText("IMPI", u.IMPI, maxName), checkRange("the size of former values", len(u.Values), 0, maxFormer))
}

// FormerValues returns those of a subscriber.
func (s *State) FormerValues(impi string) FormerValues {
	f, _ := valueAt(s.dial.former, impi)
	return f
}

func (s Subscriber) hashes() (all []string) {
	for _, alg := range algorithms {
		all = append(all, s.HA1[alg.name], s.ShortHA1[alg.name])
	}
	return all
}

func (s Subscriber) simKeys() []string {
	if s.AKA == nil {
		return nil
	}
	return []string{hex.EncodeToString(s.AKA.K) + hex.EncodeToString(s.AKA.OPc)}
}

// noteReplacement remembers the values of a subscriber that the next one lacks.
func (c *change) noteReplacement(old, next Subscriber) {
	if c.s.Schema() < FormerValuesVersion {
		return
	}
	was := c.s.FormerValues(old.IMPI)
	now := was.After([]string{old.Name}, []string{next.Name})
	now = now.After(old.simKeys(), next.simKeys())
	now = now.After(old.hashes(), next.hashes())
	if now != was {
		c.s.dial.putFormer(UserFormerValues{old.IMPI, now})
	}
}

// noteRemoval remembers the secrets of a removed subscriber. The name is free for the next holder.
func (c *change) noteRemoval(old Subscriber) {
	if c.s.dial.former.n >= c.subscribers.n+maxRemovedUsers {
		c.s.dial.putFormer(UserFormerValues{IMPI: old.IMPI})
		return
	}
	c.noteReplacement(old, Subscriber{Name: old.Name})
}

func (p *dialPlan) putFormer(u UserFormerValues) {
	former := open(p.former)
	if u.Values == "" {
		former.remove(u.IMPI)
	} else {
		former.put(u.IMPI, u.Values)
	}
	p.former = former.fixed()
}
