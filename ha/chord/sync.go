package chord

import (
	"maps"
	"slices"
)

const (
	// batchBytes is about the most that one MsgStore carries, with recordOverhead for each record.
	batchBytes     = 256 << 10
	recordOverhead = 64
	// A key that no owner has claimed for strayTicks is handed over.
	strayTicks = 3 * RepublishTicks
	// maxHandOvers bounds the requests that are pending while keys are handed over.
	maxHandOvers = 256
)

// syncState is the comparison of a virtual node's arc with the peers of its successor
// list. It copies the arc at a join, replaces lost replicas, and unites the records of
// rings that merge: a peer with other records sends them, and a replica gets the owner's.
type syncState struct {
	due     bool // the arc or its replicas may differ from the last comparison
	seq     uint64
	since   int
	start   ID
	waiting []Peer
	settled bool // the last one began while the node had its place
}

// arcCopy is an arc of which this peer is a replica, and in sync.
type arcCopy struct {
	start ID
	since int
}

// covers reports whether this peer has the records of v's arc if that begins at start: as
// their owner, or as a replica of the arcs before.
func (n *Node) covers(v *vnode, start ID) bool {
	for have, arcs := v.served, 0; start != have && !start.Between(have, v.ID); arcs++ {
		c, ok := n.copies[have]
		if !ok || arcs == len(n.copies) {
			return false
		}
		have = c.start
	}
	return true
}

// syncToServe begins a comparison that keys wait for, without waiting for a tick.
func (n *Node) syncToServe(v *vnode) {
	if !v.ready && v.confirmed {
		v.sync.due = v.sync.due || !v.sync.settled
		n.syncIfDue(v)
	}
}

func (n *Node) syncIfDue(v *vnode) {
	s := &v.sync
	if len(s.waiting) > 0 && n.ticks-s.since > timeoutTicks {
		s.waiting, s.due = nil, true
	}
	if !s.due || len(s.waiting) > 0 || v.predecessor.IsZero() || !v.member {
		return
	}
	*s = syncState{seq: n.nextSeq(), since: n.ticks, start: v.predecessor.ID, waiting: n.others(v), settled: v.confirmed || len(v.successors) == 0}
	digest, replicas := n.store.digest(s.start, v.ID, n.now), n.replicas(v)
	n.claim(s.start, v.ID)
	for _, p := range s.waiting {
		n.send(Message{Type: MsgSync, To: p, Src: v.VNode, Seq: s.seq, Key: s.start, Digest: digest, Replica: slices.Contains(replicas, p)})
	}
	n.endSync(v)
}

func (n *Node) claim(start, end ID) {
	for e := range n.store.arc(start, end) {
		e.claimed = n.ticks
	}
}

func (n *Node) receiveSync(m Message) {
	if m.Src.IsZero() {
		return
	}
	match := n.store.digest(m.Key, m.Src.ID, n.now) == m.Digest
	if !match {
		n.sendArc(m.From, m.Key, m.Src.ID)
	}
	if m.Replica {
		n.claim(m.Key, m.Src.ID)
	}
	if delete(n.copies, m.Src.ID); m.Replica && match {
		n.copies[m.Src.ID] = arcCopy{m.Key, n.ticks}
	}
	n.send(Message{Type: MsgSynced, Dst: m.Src, Seq: m.Seq, Match: match})
}

func (n *Node) sendArc(to Peer, start, end ID) {
	m, size := Message{Type: MsgStore, To: to}, 0
	for e := range n.store.arc(start, end) {
		for _, r := range e.records(n.now) {
			if size >= batchBytes {
				n.send(m)
				m.Records, size = nil, 0
			}
			m.Records, size = append(m.Records, r), size+r.size()+recordOverhead
		}
	}
	if size > 0 {
		n.send(m)
	}
}

func (n *Node) receiveSynced(v *vnode, m Message) {
	s := &v.sync
	i := slices.Index(s.waiting, m.From)
	if m.Seq != s.seq || i < 0 {
		return
	}
	s.waiting = slices.Delete(s.waiting, i, i+1)
	if !m.Match && slices.Contains(n.replicas(v), m.From) {
		n.sendArc(m.From, s.start, v.ID)
		s.due = true
	}
	n.endSync(v)
}

// abandonSync stops waiting for a peer that is down.
func (n *Node) abandonSync(v *vnode, p Peer) {
	if i := slices.Index(v.sync.waiting, p); i >= 0 {
		v.sync.waiting, v.sync.due = slices.Delete(v.sync.waiting, i, i+1), true
		n.endSync(v)
	}
}

func (n *Node) endSync(v *vnode) {
	if s := &v.sync; len(s.waiting) == 0 && !v.ready {
		v.ready = s.settled && s.start == v.predecessor.ID
		s.due = s.due || !v.ready
		n.syncToServe(v)
	}
}

// republish has every arc compared, forgets the records whose time is over, and notes the
// keys that no owner has asked this peer to keep.
func (n *Node) republish() {
	for _, v := range n.vnodes {
		v.sync.due = true
	}
	maps.DeleteFunc(n.copies, func(_ ID, c arcCopy) bool { return n.ticks-c.since > RepublishTicks+timeoutTicks })
	n.strays = nil
	for _, e := range slices.Collect(n.store.all()) {
		n.forget(e, func(it item) bool { return passed(it.Forgotten, n.now) })
		if len(e.items) > 0 && n.stray(e) {
			n.strays = append(n.strays, e.id)
		}
	}
}

func (n *Node) stray(e *entry) bool { return e != nil && n.ticks-e.claimed >= strayTicks }

func (n *Node) forget(e *entry, gone func(item) bool) {
	e.items = slices.DeleteFunc(e.items, func(it item) bool {
		if gone(it) {
			n.out.Changes = append(n.out.Changes, Change{Key: it.Key, Name: it.Name, Removed: true})
		}
		return gone(it)
	})
	if len(e.items) == 0 {
		n.store.delete(e.id)
	}
}

// handOverStrays sends records to their owners, and forgets them when those have
// replicated them to other peers.
func (n *Node) handOverStrays() {
	for len(n.strays) > 0 && len(n.requests) < maxHandOvers {
		id := n.strays[0]
		if n.strays = n.strays[1:]; !n.stray(n.store.get(id)) {
			continue
		}
		n.request(Message{Type: MsgHandOver, Key: id, Records: n.store.get(id).records(n.now)}, func(r Result) {
			if e := n.store.get(id); r.Err == nil && n.stray(e) {
				n.forget(e, func(item) bool { return true })
			}
		})
	}
}

// Leave copies the peer's arcs to one more successor, and then tells the ring. The peer
// serves until Status shows that it has left.
func (n *Node) Leave() {
	n.leaving = true
	for _, v := range n.vnodes {
		v.sync.due = true
	}
}

func (n *Node) finishLeaving() {
	unsynced := func(v *vnode) bool { return v.member && (v.sync.due || len(v.sync.waiting) > 0) }
	if !n.leaving || len(n.writes) > 0 || slices.ContainsFunc(n.vnodes, unsynced) {
		return
	}
	for _, p := range n.Peers() {
		n.send(Message{Type: MsgLeave, To: p})
	}
	for _, v := range n.vnodes {
		v.member = false
	}
	n.left = true
}
