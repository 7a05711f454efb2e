package consensus

import (
	"fmt"
	"time"

	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

// The only voter of two nodes is a quorum by itself, but the other node may have taken over
// while it was down. So it starts no election, and thus grants no lease, before it has asked.
// The survivor of a takeover asks too, but waits for no answer until the other node has rejoined:
// the operator has taken that one out of service, and it cannot lead by itself.

// activePeer returns the other node of two, if that one could take over.
func (c *Controller) activePeer() (string, bool) {
	peer, ok := membership.Peer(c.known.Get(), c.cfg.Node)
	return peer.Name, ok && peer.Status == state.MemberActive && !peer.Replaced
}

// askPeer allows elections when the other node has answered, or need not.
func (c *Controller) askPeer() {
	peer, _ := c.activePeer()
	votes := c.Members()
	_, listed := votes[peer]
	// A recovery or a restore, which is an operator's word, leaves the peer unlisted.
	if votes[c.cfg.Node] && !votes[peer] && (listed || c.Fenced(peer)) && !c.awaitPeer(peer, listed) {
		return
	}
	if err := c.endAsking(); err != nil {
		c.log.Error("allow elections", "err", err)
	}
}

// awaitPeer reports whether this member may lead.
func (c *Controller) awaitPeer(peer string, listed bool) bool {
	waits := false
	for pause := askAgain; c.elections.asking.Load(); pause = min(2*pause, askAtMost) {
		own := c.says()
		switch answers := c.round(own); {
		case len(answers) > 0 && !c.rival(answers[0]):
			return true
		case len(answers) > 0 && c.meet(own, answers[0]):
			return false
		case len(answers) > 0 && answers[0].History < own.History:
			return true
		case len(answers) == 0 && !waits:
			if c.cfg.Restarted || !listed {
				return true
			}
			if st, err := c.LoggedState(); err == nil && !membership.Waits(st) {
				return true
			}
			waits = true
		}
		c.stand(Standing{Phase: PhaseWaiting,
			Text:     fmt.Sprintf("node %s serves nobody until %s answers, because %[2]s may have taken over", c.cfg.Node, peer),
			WhatToDo: fmt.Sprintf("start %s or restore connectivity; if it is off and stays off, run 'bellwether recover' on %s", peer, c.cfg.Node)})
		select {
		case <-c.ctx.Done():
			return false
		case <-time.After(pause):
		}
	}
	return true
}

func (c *Controller) endAsking() error {
	if c.Standing().Phase == PhaseWaiting {
		c.stand(Standing{Phase: PhaseMember})
	}
	c.elections.Lock()
	defer c.elections.Unlock()
	c.elections.asking.Store(false)
	return c.reloadTimeouts()
}

// Replayed is closed when the local state has caught up with a leader.
func (c *Controller) Replayed() <-chan struct{} { return c.replayed }
