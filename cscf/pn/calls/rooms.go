package calls

import (
	"cmp"
	"context"
	"maps"
	"time"

	"bellwether/cscf/pn/peers"
	"bellwether/ha/chord"
)

// The PN of a room's first caller mixes it. All callers pass the owner of its number, which finds that PN.

const (
	roomService = "room"
	// claimTimeout is how long a first caller may take to reach its PN's media server.
	claimTimeout = 10 * time.Second
)

// claim is the PN that has been chosen to mix an empty room.
type claim struct {
	pn    chord.Peer
	until time.Time
}

func (cs *Calls) answerRoom(number string) (bool, error) { return cs.cfg.Mixes(number), nil }

// FindMixer calls then, under the SIP lock, with the PN that mixes a room for the caller at a PN.
// The lock is held.
func (cs *Calls) FindMixer(number string, caller chord.Peer, then func(mixer chord.Peer)) {
	if cs.cfg.Mixes(number) {
		then(cs.self)
		return
	}
	go func() {
		ctx, found := context.WithCancel(cs.ctx)
		defer found()
		var mixer chord.Peer
		peers.AskAll(ctx, cs.peers, roomService, number, func(pn chord.Peer, mixes bool) {
			if mixes {
				mixer = pn
				found()
			}
		})
		cs.cfg.Post(func() {
			if mixer == "" {
				mixer = cs.claim(number, caller)
			}
			then(mixer)
		})
	}()
}

// claim gives an empty room to a PN, unless another first caller is on the way to one.
func (cs *Calls) claim(number string, pn chord.Peer) chord.Peer {
	now := time.Now()
	maps.DeleteFunc(cs.claims, func(_ string, c claim) bool { return now.After(c.until) || cs.peers.Ring.IsDown(c.pn) })
	if _, claimed := cs.claims[number]; !claimed {
		cs.claims[number] = claim{cmp.Or(pn, cs.self), now.Add(claimTimeout)}
	}
	return cs.claims[number].pn
}
