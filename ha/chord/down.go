package chord

import (
	"maps"
	"slices"
)

// A peer that is down is either a member, which the ring waits for and merges with (see
// absence), or merely unreachable, as an ordinary node is.
const (
	maxUnreachable = 4096
	// unreachableRounds is how long an unreachable peer is remembered: ten minutes.
	unreachableRounds = 300
	// A peer counts as a member for contactTicks after this peer has addressed it as one.
	contactTicks = 5 * RepublishTicks
)

// Down reports that a peer cannot be reached, and that messages to it may be lost.
func (n *Node) Down(p Peer) {
	if p == n.cfg.Self || n.left {
		return
	}
	if _, contacted := n.contacted[p]; !n.ordinary && (contacted || n.absence(p) != nil || slices.Contains(n.Peers(), p)) {
		n.markDown(p)
	} else {
		n.markUnreachable(p)
	}
	if a := n.attached[p]; a != nil {
		a.lost = true
	}
	n.loseSuper(p)
}

// ping has the shell find out whether a peer is down. One message in a tick does that.
func (n *Node) ping(p Peer) {
	if !slices.Contains(n.pinged, p) {
		n.pinged = append(n.pinged, p)
		n.send(Message{Type: MsgPing, To: p})
	}
}

// Expect reports a super node that may be in another ring. It is down until it answers.
func (n *Node) Expect(p Peer) {
	switch a := n.attachment; {
	case p == n.cfg.Self || n.left:
	case n.ordinary:
		a.bootstrap = n.otherPeers(append(a.bootstrap, p))
	default:
		n.markDown(p)
	}
}

// Forget takes a super node for one that has left.
func (n *Node) Forget(p Peer) {
	if n.ordinary {
		n.markUnreachable(p)
	} else {
		n.markDown(p).left = true
	}
	if n.attachment != nil {
		n.attachment.forget(p)
		n.loseSuper(p)
	}
}

// IsDown reports whether a peer of either tier is known to be down, or to have left.
func (n *Node) IsDown(p Peer) bool {
	_, unreachable := n.unreachable[p]
	return unreachable || n.isDown(p)
}

func (n *Node) markUnreachable(p Peer) {
	if _, known := n.unreachable[p]; !known && len(n.unreachable) < maxUnreachable {
		n.unreachable[p] = 0
	}
}

// noteContact notes the receiver of a message that only members get.
func (n *Node) noteContact(m Message) {
	if !n.ordinary && (!m.Dst.IsZero() || m.Joining || slices.Contains([]Type{MsgSync, MsgStore, MsgBatch, MsgFetch}, m.Type)) {
		n.contacted[m.To] = n.ticks
	}
}

// noteOrdinary stops waiting for a peer that was a member and is back as an ordinary node.
func (n *Node) noteOrdinary(p Peer) {
	if _, contacted := n.contacted[p]; contacted || n.absence(p) != nil {
		n.Forget(p)
		n.absent = slices.DeleteFunc(n.absent, func(a *absence) bool { return a.peer == p })
		delete(n.contacted, p)
	}
}

// probeUnreachable finds out when IsDown is to end for a peer that is no member.
func (n *Node) probeUnreachable() {
	for _, p := range slices.Sorted(maps.Keys(n.unreachable)) {
		n.unreachable[p]++
		if rounds := n.unreachable[p]; rounds > unreachableRounds {
			delete(n.unreachable, p)
		} else if probeDue(rounds) {
			n.send(Message{Type: MsgProbe, To: p})
		}
	}
	if n.ticks%RepublishTicks == 0 {
		maps.DeleteFunc(n.contacted, func(_ Peer, tick int) bool { return n.ticks-tick > contactTicks })
	}
}

func probeDue(rounds int) bool { return rounds <= eagerRounds || rounds%eagerRounds == 0 }
