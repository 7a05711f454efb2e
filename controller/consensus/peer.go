package consensus

import (
	"fmt"
	"slices"
	"time"

	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

// The only voter of two nodes is a quorum by itself, but the other node may have taken over
// while it was down. So it starts no election, and thus grants no lease, before it has asked.
// The survivor of a takeover asks too, but waits for no answer until the other node has rejoined:
// the operator has taken that one out of service, and it cannot lead by itself.

// findCloneWithin allows for several comparisons of members without a leader.
const findCloneWithin = 5 * standEvery

// activePeer returns the other node of two, if that one could take over.
func (c *Controller) activePeer() (string, bool) {
	peer, ok := membership.Peer(c.known.Get(), c.cfg.Node)
	return peer.Name, ok && peer.Status == state.MemberActive && !peer.Replaced
}

// askOthers allows elections when the other node of two has answered, or need not, and this member
// has taken the latest log.
func (c *Controller) askOthers() {
	peer, paired := c.activePeer()
	votes := c.Members()
	_, listed := votes[peer]
	answered := true
	// A recovery or a restore, which is an operator's word, leaves the peer unlisted.
	if paired && votes[c.cfg.Node] && !votes[peer] && (listed || c.Fenced(peer)) {
		var mayLead bool
		if mayLead, answered = c.awaitPeer(peer, listed); !mayLead {
			return
		}
	}
	// The disk of a node that has kept running has not gone back.
	if answered && !c.cfg.Restarted && c.HasLog() {
		c.takeLaterLog()
	}
	if err := c.endAsking(); err != nil {
		c.log.Error("allow elections", "err", err)
	}
}

// awaitPeer reports whether this member may lead, and whether the peer has answered from the same history.
func (c *Controller) awaitPeer(peer string, listed bool) (mayLead, answered bool) {
	waits := false
	for pause := askAgain; c.elections.asking.Load(); pause = min(2*pause, askAtMost) {
		own := c.says()
		switch answers := c.round(own); {
		case len(answers) > 0 && !c.rival(answers[0]):
			return c.outlastNamesake(answers[0]), true
		case len(answers) > 0 && c.meet(own, answers[0]):
			return false, false
		case len(answers) > 0 && answers[0].History < own.History:
			return true, false
		case len(answers) > 0:
			c.oust(laterHistoryAt(peer))
			return false, false
		case !waits:
			if c.cfg.Restarted || !listed {
				return true, false
			}
			if st, err := c.LoggedState(); err == nil && !membership.Waits(st) {
				return true, false
			}
			waits = true
		}
		c.stand(Standing{Phase: PhaseWaiting,
			Text:     fmt.Sprintf("node %s serves nobody until %s answers, because %[2]s may have taken over", c.cfg.Node, peer),
			WhatToDo: fmt.Sprintf("start %s or restore connectivity; if it is off and stays off, run 'bellwether recover' on %s", peer, c.cfg.Node)})
		select {
		case <-c.ctx.Done():
			return false, false
		case <-time.After(pause):
		}
	}
	return true, false
}

// outlastNamesake waits while the peer follows a leader of this member's name, and reports whether
// this member still runs. That leader is its own last run, which the peer soon misses, or the
// machine of which it is a clone, which the comparisons find within findCloneWithin.
func (c *Controller) outlastNamesake(peer foundingMsg) bool {
	until := time.Now().Add(findCloneWithin)
	for !c.cfg.Restarted && peer.Leader == c.cfg.Node && time.Now().Before(until) {
		select {
		case <-c.ctx.Done():
			return false
		case <-time.After(askAgain):
		}
		if answers := c.round(c.says()); len(answers) > 0 {
			peer = answers[0]
		}
	}
	return true
}

// hasGoneBack reports whether this member is the non-voter of two, and has lost the later history
// in which the other node lists it. Neither could ever lead, or take over while the other runs.
func (c *Controller) hasGoneBack(own, rival foundingMsg) bool {
	_, paired := c.activePeer()
	return paired && !c.Members()[own.Node] && own.History < rival.History && slices.Contains(rival.In, own.Node)
}

func laterHistoryAt(peer string) error {
	return fmt.Errorf("%w: node %s has a later history than this node; run 'bellwether recover' on %[2]s", ErrOtherHistory, peer)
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
