package calls

import (
	"net/netip"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/service/release"
	"bellwether/ha/chord"
)

// A PN is a keeper of each user who has registered or called through it. A half has the credential
// of that copy, and ends when the copy revokes it: at once, after a restart, or at the heal of a cut.

// holder is what the calls need of a subscriber.
type holder struct {
	since      uint64
	credential state.Credential
}

// watchCredentials follows this PN's copies of users.
func (cs *Calls) watchCredentials() {
	cs.dir.WatchShared(func(key string) {
		switch changed, removed := cs.checkCredential(key); {
		case removed: // this PN is no keeper any more
			cs.Lamps.Reject(key, func(string) bool { return true })
		case changed:
			cs.Lamps.Update(key)
		}
	})
	for _, key := range cs.peers.Ring.Kept() {
		cs.checkCredential(key)
	}
}

// checkCredential ends the calls of a user that began under a credential that the copy revokes.
// It reports whether the credential has changed, and whether the user is gone.
func (cs *Calls) checkCredential(aor string) (changed, removed bool) {
	cs.sipMu.Lock()
	defer cs.sipMu.Unlock()
	a := cs.dir.KnownAccount(aor)
	was, held := cs.users[aor]
	now := holder{a.Since, a.Credential()}
	if held && now == was {
		return false, false
	}
	if a.Password == nil {
		delete(cs.users, aor)
	} else {
		cs.users[aor] = now
	}
	cause := release.AccessRevoked
	if a.Password == nil || held && was.since != now.since {
		cause = release.SubscriberRemoved
	}
	for _, h := range slices.Clone(cs.halves.byUser[aor]) {
		cs.checkHalf(h, now.credential, cause)
	}
	return held, held && a.Password == nil
}

// checkHalf ends a call whose credential is revoked. One that has begun before the copy came, or
// under an earlier release, gets the present credential.
func (cs *Calls) checkHalf(h *Half, present state.Credential, cause string) {
	switch {
	case h.Credential.IsZero():
		h.Credential = present
		if h.Invite == nil {
			cs.storeHalf(h)
		}
	case h.Credential.RevokedBy(present):
		cs.revoke(h, cause)
	}
}

// endOutside ends the calls of a user's phones that are outside the user's networks.
func (cs *Calls) endOutside(aor string, outside func(entry string) bool) {
	cs.sipMu.Lock()
	defer cs.sipMu.Unlock()
	networks := cs.dir.Networks(aor)
	for _, h := range slices.Clone(cs.halves.byUser[aor]) {
		ends := slices.ContainsFunc(h.Phones, func(a netip.Addr) bool { return !networks.Contains(a) })
		if routes := h.Dialogs[h.Side].Routes; len(routes) > 0 { // it is answered
			ends = outside(routes[0])
		}
		if ends {
			cs.revoke(h, release.AccessRevoked)
		}
	}
}

// revoke ends a call, but no emergency call or callback.
func (cs *Calls) revoke(h *Half, cause string) {
	switch {
	case h.Emergency, h.Callback:
	case h.Invite != nil, cs.halves.answered[h.key] == h && cs.addressable(h):
		cs.release(h, cause)
	}
}

// endTrunkCalls has the IBCFs end the outside calls that count for a user. One that the user has
// transferred or forwarded has no half of that user. It does not block.
func (cs *Calls) endTrunkCalls(aor string) {
	if len(cs.dir.State().Trunks()) == 0 || cs.dir.KnownAccount(aor).Password == nil { // the IBCFs notice a removal
		return
	}
	q := hangUp{Order: release.Order{IMPI: aor, Cause: release.AccessRevoked}, IBCF: true}
	go peers.AskAll(cs.ctx, cs.peers, hangUpService, q, func(chord.Peer, release.Result) {})
}
