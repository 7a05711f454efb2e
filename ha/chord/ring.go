package chord

import "slices"

// maxDelayed bounds the messages that wait for the end of a virtual node's query.
const maxDelayed = 64

// joinBytes is about how much is copied for the virtual nodes that join at one time. Nobody
// serves their keys meanwhile.
const joinBytes = 128 << 10

// vnode is the state of one of this peer's virtual nodes.
type vnode struct {
	VNode
	sibling *vnode // the peer's next virtual node on the circle

	member      bool
	predecessor VNode
	// successors has the first virtual node of each of the next r peers. The later ones
	// are no use as a fallback, since they fail with the first.
	successors []VNode
	confirmed  bool  // the first successor has named this node as its predecessor
	candidate  VNode // notified this node while it had a closer predecessor

	query   query
	busy    VNode     // refused the last query
	again   bool      // stabilize when the query has ended
	delayed []Message // likewise

	fingers    []Finger // by falling exponent
	nextFinger int
	joining    bool // a lookup of the node's place is pending

	serves   bool // it has the records of (served, ID]
	served   ID
	sync     syncState
	compared comparison // the last one
}

// query is a pending MsgQuery. The zero value is none.
type query struct {
	to    VNode
	seq   uint64
	since int
}

func (v *vnode) pending() bool { return !v.query.to.IsZero() }

// successor returns the head of the list, which is v itself in a ring of one.
func (v *vnode) successor() VNode {
	if len(v.successors) == 0 {
		return v.VNode
	}
	return v.successors[0]
}

func (v *vnode) owns(key ID) bool {
	return v.member && !v.predecessor.IsZero() && key.In(v.predecessor.ID, v.ID)
}

// ready reports whether v has the records of its whole arc.
func (v *vnode) ready() bool {
	return v.member && v.serves && (v.predecessor.IsZero() || v.predecessor.ID == v.served)
}

// join looks up the successor of each virtual node that is not a member.
func (n *Node) join() {
	if n.ordinary || n.bootstrap == "" && n.attachment == nil {
		return
	}
	room := n.joinRoom()
	for _, v := range n.vnodes {
		if v.member || v.joining || v.pending() || room <= 0 {
			continue
		}
		v.joining, room = true, room-1
		n.request(Message{Type: MsgLookup, To: n.bootstrap, Key: v.ID, Joining: true}, func(r Result) {
			if v.joining = false; r.Err == nil && r.Owner != v.VNode && !v.member {
				n.sendQuery(v, r.Owner)
			}
		})
	}
}

// joinRoom returns how many more virtual nodes may begin to join, by the size of the arcs so far.
func (n *Node) joinRoom() int {
	done, begun := 0, 0
	for _, v := range n.vnodes {
		if v.member && v.serves {
			done++
		} else if v.member || v.joining || v.pending() {
			begun++
		}
	}
	if done == 0 {
		return 2 - begun
	}
	return max(1, done*joinBytes/(n.copied+1)) - begun
}

func (n *Node) sendQuery(v *vnode, to VNode) {
	v.query = query{to, n.nextSeq(), n.ticks}
	n.send(Message{Type: MsgQuery, Src: v.VNode, Dst: to, Seq: v.query.seq})
}

func (n *Node) stabilize(v *vnode) {
	switch {
	case !v.member:
	case v.pending():
		v.again = true
	case n.usable(v.busy) && v.busy.ID.Between(v.ID, v.successor().ID):
		n.sendQuery(v, v.busy)
		v.busy = VNode{}
	case len(v.successors) > 0:
		n.sendQuery(v, v.successors[0])
	case v.predecessor.IsZero() || v.predecessor == v.VNode:
		v.predecessor, v.sync.due = v.VNode, v.sync.due || v.predecessor.IsZero()
	default:
		n.sendQuery(v, v.predecessor)
	}
}

func (n *Node) receiveRing(v *vnode, m Message) {
	switch m.Type {
	case MsgQuery:
		n.answer(v, m)
	case MsgNotify:
		n.rectify(v, m.Src)
	case MsgStabilize:
		if n.usable(m.Node) && m.Node != v.VNode {
			n.rectify(v, m.Node)
		}
		n.stabilize(v)
	}
}

// answer sends v's state. While v waits for an answer itself, its state may be about to
// change, so the query waits, too. A query that passes zero is refused, which keeps a
// whole ring from waiting, and its sender is prompted later.
func (n *Node) answer(v *vnode, m Message) {
	if !v.pending() {
		n.send(Message{Type: MsgState, Src: v.VNode, Dst: m.Src, Seq: m.Seq, Node: v.predecessor, List: v.successors})
	} else if m.Src.ID.Compare(v.ID) > 0 || !v.delay(m) {
		v.delay(n.refuse(v, m))
	}
}

// refuse answers a query with MsgBusy, and returns the prompt that is to follow.
func (n *Node) refuse(v *vnode, m Message) Message {
	n.send(Message{Type: MsgBusy, Src: v.VNode, Dst: m.Src, Seq: m.Seq})
	return Message{Type: MsgStabilize, Src: v.VNode, Dst: m.Src}
}

// watchQuery gives up a node that does not answer. The queries that wait at v are
// refused well before, so that their senders do not give up v.
func (n *Node) watchQuery(v *vnode) {
	switch mute, waited := v.query.to, n.ticks-v.query.since; {
	case !v.pending():
	case waited > RepublishTicks:
		n.fault(mute.Peer, "a successor does not answer queries, and is skipped")
		n.remember(mute.Peer)
		n.remove(func(x VNode) bool { return x == mute })
	case waited > 1:
		n.ping(mute.Peer)
		for i, m := range v.delayed {
			if m.Type == MsgQuery && waited > RoundTicks { // sooner, a long path would refuse a joining node again and again
				v.delayed[i] = n.refuse(v, m)
			}
		}
	}
}

func (v *vnode) delay(m Message) bool {
	if len(v.delayed) == maxDelayed {
		return false
	}
	v.delayed = append(v.delayed, m)
	return true
}

// receiveState ends a step of join or of stabilize.
func (n *Node) receiveState(v *vnode, m Message) {
	s, former := m.Src, v.successor()
	if m.Type == MsgBusy {
		v.busy, v.again = s, false
		n.endQuery(v, VNode{})
		return
	}
	if !n.wellFormed(s, m.List) {
		n.fault(s.Peer, "a successor answers with a malformed list, which is ignored")
		m.Node, m.List = VNode{}, nil
	}
	var closer VNode
	if n.usable(m.Node) && m.Node.ID.Between(v.ID, s.ID) {
		closer = m.Node
	}
	if !v.member && (m.Node.IsZero() || !v.ID.Between(m.Node.ID, s.ID) && m.Node != v.VNode) {
		n.endQuery(v, closer) // a list that begins with s could skip a member
		return
	}
	if v.serves && !m.Node.IsZero() && v.ID.Between(m.Node.ID, s.ID) {
		n.distrustRecords() // s has been serving v's keys
	}
	v.member = true
	n.setSuccessors(v, append([]VNode{s}, m.List...))
	if former != v.VNode && !slices.Contains(v.successors, former) {
		n.route(Message{Type: MsgMerge, Key: former.ID, Node: former}) // it may be of another ring
	}
	if v.confirmed = m.Node == v.VNode; !v.confirmed {
		n.send(Message{Type: MsgNotify, Src: v.VNode, Dst: s})
	}
	n.endQuery(v, closer)
	n.syncToServe(v)
}

// wellFormed reports whether setSuccessors could have made a list at s.
func (n *Node) wellFormed(s VNode, list []VNode) bool {
	last := s
	for _, x := range list {
		if x.IsZero() || int(x.Index) >= n.cfg.VirtualNodes || !x.ID.Between(last.ID, s.ID) {
			return false
		}
		last = x
	}
	return len(list) <= n.cfg.Successors
}

// endQuery answers the queries that have waited, and then queries next, if that is one.
func (n *Node) endQuery(v *vnode, next VNode) {
	delayed := v.delayed
	v.query, v.delayed = query{}, nil
	for _, m := range delayed {
		switch m.Type {
		case MsgQuery:
			n.answer(v, m)
		case MsgStabilize:
			n.send(m)
		default:
			n.local = append(n.local, m)
		}
	}
	if !next.IsZero() {
		n.sendQuery(v, next)
	} else if v.again {
		v.again = false
		n.stabilize(v)
	}
}

// usable reports whether a virtual node that another peer names may be contacted.
func (n *Node) usable(x VNode) bool {
	return !x.IsZero() && int(x.Index) < n.cfg.VirtualNodes && !n.isDown(x.Peer)
}

// setSuccessors keeps of a list what is in order within one turn of the circle, and
// has the predecessor copy a change.
func (n *Node) setSuccessors(v *vnode, list []VNode) {
	var next []VNode
	last := v.ID
	for _, x := range list {
		if len(next) == n.cfg.Successors || !x.ID.Between(last, v.ID) {
			break
		}
		if last = x.ID; n.usable(x) && !slices.ContainsFunc(next, func(y VNode) bool { return y.Peer == x.Peer }) {
			next = append(next, x)
		}
	}
	if !slices.Equal(next, v.successors) {
		former := v.successor()
		v.successors, v.sync.due, n.changed = next, true, n.ticks
		n.wake()
		v.confirmed = v.confirmed && v.successor() == former
		n.prompt(v.predecessor, v)
	}
}

// prompt has x stabilize now.
func (n *Node) prompt(x VNode, v *vnode) {
	if !x.IsZero() {
		n.send(Message{Type: MsgStabilize, Src: v.VNode, Dst: x})
	}
}

// rectify adopts x as predecessor if x is closer. Else it pings the predecessor, and
// has x notify again if that is down.
func (n *Node) rectify(v *vnode, x VNode) {
	switch former := v.predecessor; {
	case x == former:
	case former.IsZero() || x.ID.Between(former.ID, v.ID):
		v.predecessor, v.sync.due = x, true
		n.wake()
		if x.ID.Between(v.served, v.ID) {
			v.served = x.ID
		}
		n.prompt(former, v)
		// x must not serve the keys up to former, even before former has notified it.
		n.send(Message{Type: MsgStabilize, Src: v.VNode, Dst: x, Node: former})
		n.syncToServe(v)
	default:
		v.candidate = x
		n.send(Message{Type: MsgPing, Src: v.VNode, Dst: former})
	}
}

// remove forgets the virtual nodes that have failed.
func (n *Node) remove(failed func(VNode) bool) {
	n.wake()
	for _, v := range n.vnodes {
		v.fingers = slices.DeleteFunc(v.fingers, func(f Finger) bool { return failed(f.Node) })
		if !v.predecessor.IsZero() && failed(v.predecessor) {
			v.predecessor = VNode{}
			if !failed(v.candidate) {
				n.prompt(v.candidate, v)
			}
		}
		if slices.ContainsFunc(v.successors, failed) {
			list := slices.DeleteFunc(slices.Clone(v.successors), failed)
			if len(list) == 0 {
				list = v.fallback()
			}
			former := v.successor()
			n.setSuccessors(v, list)
			// The keys of the failed node wait for this, and a query may have to wait long.
			if s := v.successor(); s != former && s != v.VNode {
				n.send(Message{Type: MsgNotify, Src: v.VNode, Dst: s})
			}
			v.again = true
		}
		if v.again = v.again || len(v.successors) == 0; !v.pending() || failed(v.query.to) {
			n.endQuery(v, VNode{})
		}
	}
}

// fallback returns the closest node that v knows beside its successors, if there is one.
func (v *vnode) fallback() []VNode {
	best := v.VNode
	if v.sibling.member {
		best = v.sibling.VNode
	}
	for _, f := range v.fingers {
		if f.Node.ID.Between(v.ID, best.ID) {
			best = f.Node
		}
	}
	return []VNode{best}
}
