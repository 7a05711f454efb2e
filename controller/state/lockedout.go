package state

import (
	"encoding/hex"
	"iter"

	"bellwether/controller/state/locked"
)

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
	if hasPassword && !locked.Is(md5) && !locked.Is(sha) {
		return false
	}
	sim := r.aka(parts)
	return sim == nil || locked.IsDisabled(md5, sha) || locked.Is(hex.EncodeToString(sim.K)+hex.EncodeToString(sim.OPc))
}
