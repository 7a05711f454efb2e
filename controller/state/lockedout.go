package state

import (
	"encoding/hex"
	"iter"

	"bellwether/controller/state/locked"
)

// Lockout is why nobody knows the secrets of a subscriber. Its text follows the user in a sentence.
type Lockout string

// The lockouts.
const (
	NoLockout        Lockout = ""
	LacksPassword    Lockout = "has no password" // as after a restore, or from a file without passwords
	LacksSIM         Lockout = "has no SIM keys"
	ImportPending    Lockout = "is not fully imported"
	DisabledByImport Lockout = "is disabled by an import"
)

// Lockout says why a subscriber, with its secrets, is LockedOut.
func (s Subscriber) Lockout() Lockout {
	return lockoutOf(len(s.HA1)+len(s.ShortHA1) > 0, s.HA1["MD5"], s.HA1["SHA-256"], s.AKA)
}

// LockedOut reports whether no phone can register with a canonical identity, because nobody knows
// the secrets of its subscriber. It is false for one whose secrets are elsewhere, as at an outside HSS.
func (s *State) LockedOut(identity string) bool {
	impi, _ := valueAt(s.identities, identity)
	k, ok := valueAt(s.subscribers, impi)
	return ok && k.lockedOut()
}

// AllLockedOut goes through the subscribers who are LockedOut, without their secrets.
func (s *State) AllLockedOut() iter.Seq[Subscriber] {
	return func(yield func(Subscriber) bool) {
		for k := range valuesOf(s.subscribers) {
			if k.lockedOut() && !yield(k.subscriber(false)) {
				return
			}
		}
	}
}

func (k kept) lockedOut() bool {
	if k.schemes() == 0 {
		return false
	}
	var ids [4]Identity
	_, parts, r := k.split(ids[:0])
	long, short := r.hashes(parts, hasMD5), r.hashes(parts, hasShortMD5)
	md5, sha := hex.EncodeToString([]byte(long[0])), hex.EncodeToString([]byte(long[1]))
	hasPassword := long != hashes{} || short != hashes{}
	return lockoutOf(hasPassword, md5, sha, r.aka(parts)) != NoLockout
}

// lockoutOf takes the hashes for the IMPI as user name, which are the ones that get locked.
func lockoutOf(hasPassword bool, md5, sha string, sim *AKA) Lockout {
	if hasPassword && !locked.Is(md5) && !locked.Is(sha) {
		return NoLockout
	}
	switch {
	case locked.IsDisabled(md5, sha):
		return DisabledByImport
	case locked.IsPending(md5, sha):
		return ImportPending
	case sim != nil && !locked.Is(hex.EncodeToString(sim.K)+hex.EncodeToString(sim.OPc)):
		return NoLockout
	case hasPassword:
		return LacksPassword
	case sim != nil:
		return LacksSIM
	}
	return NoLockout
}
