package chord

import "slices"

// restTicks is the time without a change after which a peer rests, and then the period of its
// rounds. It is less than strayTicks, so that replicas keep their arcs.
const restTicks = 2 * RepublishTicks

// Resting reports whether the peer has seen no change of the ring for a minute, or is an ordinary
// node with a lasting attachment. It then sends little, so the shell must report a peer down
// without a message to it.
func (n *Node) Resting() bool { return n.resting || n.ordinary && n.attachment.lasting }

// wake notes a change of the ring.
func (n *Node) wake() { n.woken, n.resting = n.ticks, false }

// tickRest begins a rest, or puts it off.
func (n *Node) tickRest() {
	switch {
	case n.leaving || len(n.returning) > 0 || slices.ContainsFunc(n.vnodes, (*vnode).unsettled):
		n.wake()
	case n.ticks-n.woken != restTicks:
	case n.hearsOfChanges():
		n.resting = true
	default:
		n.wake()
	}
}

func (v *vnode) unsettled() bool {
	return !v.ready() || v.predecessor.IsZero() || !v.confirmed && len(v.successors) > 0
}

// hearsOfChanges reports whether each finger's peer is in a successor list. In a larger ring the
// peer learns of joins and failures only by looking its fingers up.
func (n *Node) hearsOfChanges() bool {
	listed := map[Peer]bool{n.cfg.Self: true}
	for _, v := range n.vnodes {
		for _, x := range v.successors {
			listed[x.Peer] = true
		}
	}
	return !slices.ContainsFunc(n.vnodes, func(v *vnode) bool {
		return slices.ContainsFunc(v.fingers, func(f Finger) bool { return !listed[f.Node.Peer] })
	})
}

// inRound reports whether this tick belongs to a round.
func (n *Node) inRound() bool { return !n.resting || (n.ticks-n.woken)%restTicks < RoundTicks }

// Awaited returns the peers that owe an answer for which nothing is sent again at each tick.
func (n *Node) Awaited() (peers []Peer) {
	for _, w := range n.writes {
		for p := range w.sent {
			if !slices.Contains(w.stored, p) {
				peers = append(peers, p)
			}
		}
	}
	for p, s := range n.streams {
		if len(s.inFlight) > 0 {
			peers = append(peers, p)
		}
	}
	return n.otherPeers(append(peers, n.fetch.from))
}
