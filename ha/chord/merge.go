package chord

import "slices"

const (
	// maxAbsent is how many peers that went down are remembered.
	maxAbsent = 64
	// A peer is probed in each of its first eagerRounds rounds down, and then in one of so many.
	eagerRounds = 15
	// mergeRounds is how often the virtual nodes of a peer that is up again are sought in the ring.
	mergeRounds = 3
)

// absence is a peer that is down, or is up again and may be in another ring.
type absence struct {
	peer   Peer
	down   bool
	left   bool // it is not probed
	rounds int  // since down changed
	since  int  // the tick from which its records are missing
}

func (n *Node) absence(p Peer) *absence {
	for _, a := range n.absent {
		if a.peer == p {
			return a
		}
	}
	return nil
}

func (n *Node) isDown(p Peer) bool {
	a := n.absence(p)
	return a != nil && a.down
}

// remember returns the absence of a peer, a new one if need be.
func (n *Node) remember(p Peer) *absence {
	a := n.absence(p)
	if a == nil {
		a = &absence{peer: p}
		n.absent = append(n.absent[max(0, len(n.absent)+1-maxAbsent):], a)
	}
	return a
}

func (n *Node) markDown(p Peer) *absence {
	a := n.remember(p)
	if !a.down {
		a.down, a.rounds, a.since = true, 0, n.ticks
		if since, ok := n.returning[p]; ok {
			a.since = since
			delete(n.returning, p)
		}
		n.remove(func(x VNode) bool { return x.Peer == p })
		for _, v := range n.vnodes {
			n.abandonSync(v, p)
		}
		for _, w := range n.writes {
			delete(w.sent, p)
		}
		delete(n.streams, p)
		n.abandonFetch(p)
		n.retransmit()
	}
	return a
}

func (n *Node) markUp(p Peer) {
	delete(n.unreachable, p)
	if a := n.absence(p); a != nil && a.down {
		n.wake()
		if !a.left {
			n.awaitRecords(a)
			n.merge(p)
		}
		*a = absence{peer: p}
	}
}

// merge sends each virtual node of a peer to its place in this ring. Where one is
// adopted, the successor that it displaces is sent on likewise, so two rings close like
// a zip (Shafaat et al., "Dealing with network partitions in structured overlay networks").
func (n *Node) merge(p Peer) {
	for i := range n.cfg.VirtualNodes {
		x := NewVNode(p, uint8(i))
		n.send(Message{Type: MsgMerge, To: n.cfg.Self, Key: x.ID, Node: x})
	}
}

// consider queries the node of a MsgMerge if that lies between v and its successor.
func (n *Node) consider(v *vnode, m Message) {
	switch x := m.Node; {
	case !n.usable(x) || !x.ID.Between(v.ID, v.successor().ID):
	case v.pending():
		v.delay(m)
	default:
		n.sendQuery(v, x)
	}
}

// probe asks the peers that are down whether they still are. It also has one virtual
// node sought from its successor on, which repairs a ring that winds twice round the circle.
func (n *Node) probe() {
	for _, a := range n.absent {
		switch a.rounds++; {
		case !a.down:
			n.merge(a.peer)
		case !a.left && probeDue(a.rounds):
			n.send(Message{Type: MsgProbe, To: a.peer})
		}
	}
	n.absent = slices.DeleteFunc(n.absent, func(a *absence) bool { return !a.down && a.rounds >= mergeRounds })
	if v := n.vnodes[n.ticks/RoundTicks%len(n.vnodes)]; len(v.successors) > 0 && n.inRound() {
		n.forward(Message{Type: MsgMerge, Key: v.ID, Node: v.VNode}, v.successor(), false)
	}
}
