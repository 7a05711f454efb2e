package chord

import (
	"cmp"
	"slices"
	"time"
)

// maxHops ends a message that goes in circles.
const maxHops = 64

// Finger is the successor of a virtual node's ID plus 2^Exponent.
type Finger struct {
	Exponent int
	Node     VNode
}

// request is a MsgLookup or a MsgHandOver of this peer that has no answer yet.
type request struct {
	Message
	since int
	done  func(Result)
}

// Lookup begins to find the owner of a key, and returns the Seq of its Result.
func (n *Node) Lookup(now time.Time, key ID) uint64 {
	n.now = now
	return n.request(Message{Type: MsgLookup, Key: key}, n.report)
}

func (n *Node) report(r Result) { n.out.Results = append(n.out.Results, r) }

// request sends m by way of m.To, or without that of the super node, or else from this peer.
func (n *Node) request(m Message, done func(Result)) uint64 {
	m.Origin, m.Seq = n.cfg.Self, n.nextSeq()
	n.requests[m.Seq] = &request{m, n.ticks, done}
	n.sendRequest(m.Seq)
	return m.Seq
}

func (n *Node) sendRequest(seq uint64) {
	r := n.requests[seq]
	if n.left {
		n.endRequest(Result{Seq: seq, Err: ErrLeft})
		return
	}
	m, timeout := r.Message, ErrTimeout
	if m.To = cmp.Or(m.To, n.Super()); m.To == "" && n.ordinary {
		timeout = ErrNoSuper
	}
	if n.ticks-r.since > timeoutTicks {
		n.endRequest(Result{Seq: seq, Err: timeout})
	} else if (m.To != "" || !n.ordinary) && (m.Type != MsgHandOver && m.Digest == 0 || (n.ticks-r.since)%retransmitTicks == 0) {
		m.To = cmp.Or(m.To, n.cfg.Self)
		n.send(m)
	}
}

func (n *Node) endRequest(result Result) {
	if r := n.requests[result.Seq]; r != nil {
		delete(n.requests, result.Seq)
		r.done(result)
	}
}

func (n *Node) found(m Message) {
	if n.usable(m.Src) && !m.Incomplete {
		n.endRequest(Result{Seq: m.Seq, Owner: m.Src, Path: m.Path, digest: m.Digest})
	}
}

// around returns this peer's members before a key, and at or after it; nil without members.
func (n *Node) around(key ID) (before, after *vnode) {
	count := len(n.vnodes)
	at, _ := slices.BinarySearchFunc(n.vnodes, key, func(v *vnode, key ID) int { return v.ID.Compare(key) })
	for i := 0; i < count && (before == nil || after == nil); i++ {
		if v := n.vnodes[(at+count-1-i)%count]; v.member && before == nil {
			before = v
		}
		if v := n.vnodes[(at+i)%count]; v.member && after == nil {
			after = v
		}
	}
	return before, after
}

// route takes a message one hop towards its key. Where the ring is being repaired the
// message is dropped, and its origin retransmits it.
func (n *Node) route(m Message) {
	before, after := n.around(m.Key)
	if m.Ordinary && len(m.Path) == 0 && after != nil {
		m.Path = []VNode{after.VNode} // the hop to the super node
	}
	switch {
	case before == nil:
	case len(m.Path) >= maxHops:
		if m.Type == MsgLookup {
			n.fault(m.From, "lookup loop detected; dropped")
		}
	case m.Type == MsgMerge && m.Key.In(before.ID, before.successor().ID):
		n.consider(before, m)
	case m.Type != MsgMerge && after.owns(m.Key):
		n.arrive(after, m)
	case m.Final:
		n.forward(m, after.predecessor, true) // a node has joined, and the sender does not know
	case m.Key.In(before.ID, before.successor().ID):
		n.forward(m, before.successor(), true)
	default:
		next, final := before.nextHop(m.Key, n.cfg.ListsAnswer && m.Type != MsgMerge)
		n.forward(m, next, final)
	}
}

// nextHop returns the closest node that precedes a key, or the key's owner by the list.
func (v *vnode) nextHop(key ID, listAnswers bool) (next VNode, final bool) {
	next = v.successor()
	for _, x := range v.successors {
		if x.ID.Between(v.ID, key) {
			next = x
		} else if listAnswers {
			return x, true
		}
	}
	for _, f := range v.fingers {
		if f.Node.ID.Between(next.ID, key) {
			next = f.Node
		}
	}
	return next, false
}

func (n *Node) forward(m Message, to VNode, final bool) {
	if !to.IsZero() {
		m.To, m.Src, m.Dst, m.Final, m.Path = to.Peer, VNode{}, to, final, append(slices.Clip(m.Path), to)
		n.send(m)
	}
}

// arrive ends a message at the owner of its key.
func (n *Node) arrive(v *vnode, m Message) {
	found := Message{Type: MsgFound, To: m.Origin, Src: v.VNode, Seq: m.Seq, Path: m.Path}
	switch {
	case m.Origin == "" || m.Type == MsgHandOver && n.leaving:
	case m.Type == MsgLookup && m.Digest == 0:
		n.send(found)
	case m.Type == MsgLookup:
		if n.serving(m.Key) != nil { // else its records are still coming
			found.Digest = n.answerComparison(m)
			n.send(found)
		}
	case m.Type == MsgLoad:
		n.coordinate(m)
	default:
		if n.mergeAll(m.Records); !n.want(m.Origin, m.Offers) {
			return
		}
		found.Durable = true
		n.replicate(v, m, func(r Result) {
			if r.Err == nil {
				n.send(found)
			}
		})
	}
}

// fixFinger looks up v's next finger. v needs none beyond its sibling, which is closer
// to those keys, and none up to its successor.
func (n *Node) fixFinger(v *vnode) {
	for v.nextFinger > 0 && !v.ID.Plus(v.nextFinger).Between(v.ID, v.sibling.ID) {
		v.nextFinger--
	}
	exponent := v.nextFinger
	if start := v.ID.Plus(exponent); !v.member || exponent == 0 || start.In(v.ID, v.successor().ID) {
		v.fingers = slices.DeleteFunc(v.fingers, func(f Finger) bool { return f.Exponent <= exponent })
		v.nextFinger = bits - 1
		return
	}
	v.nextFinger--
	n.request(Message{Type: MsgLookup, Key: v.ID.Plus(exponent)}, func(r Result) {
		if r.Err != nil {
			return
		}
		i, known := slices.BinarySearchFunc(v.fingers, exponent, func(f Finger, e int) int { return e - f.Exponent })
		if !known {
			v.fingers = slices.Insert(v.fingers, i, Finger{})
		}
		if v.fingers[i].Node != r.Owner {
			n.wake()
		}
		v.fingers[i] = Finger{exponent, r.Owner}
	})
}
