package chord

import (
	"slices"
)

const (
	// A key that no owner has claimed for strayTicks is handed over.
	strayTicks = 3 * RepublishTicks
	// maxHandOvers bounds the requests that are pending while keys are handed over.
	maxHandOvers = 4
)

// syncState is the comparison of an arc with the peers of a virtual node's successor list.
// It copies the arc at a join, replaces lost replicas, and unites the records of rings
// that merge: a peer with other records sends them, and a replica gets the owner's.
// Large records are only offered, and not to a peer that is still fetching some of the arc.
type syncState struct {
	due         bool // the arc or its replicas may differ from the last comparison
	seq         uint64
	since       int
	start, end  ID
	filling     bool // it is of the keys that the node does not serve yet, and copies only to it
	waiting     []Peer
	answered    []Peer
	unconfirmed bool // a replica may not have the whole arc on disk
}

// distrustRecords stops serving until the arcs are copied again, as after a partition.
func (n *Node) distrustRecords() {
	for _, v := range n.vnodes {
		if v.serves {
			v.serves, v.sync = false, syncState{due: true}
		}
	}
}

// syncToServe begins a comparison that keys wait for. A new arc is complete at the
// successors only when the first of them has stopped serving it.
func (n *Node) syncToServe(v *vnode) {
	placed := v.serves || v.confirmed || len(v.successors) == 0
	if !v.member || v.ready() || v.predecessor.IsZero() || !placed || v.sync.filling && len(v.sync.waiting) > 0 {
		return
	}
	end := v.ID
	if v.serves {
		end = v.served
	}
	n.startSync(v, end, true)
}

func (n *Node) syncIfDue(v *vnode) {
	s := &v.sync
	if waited := n.ticks - s.since; len(s.waiting) > 0 && waited > RepublishTicks {
		s.waiting, s.due = nil, true
	} else if len(s.waiting) > 0 && waited > 1 {
		n.ping(s.waiting[0])
	}
	if n.syncToServe(v); s.due && len(s.waiting) == 0 && v.ready() && !v.predecessor.IsZero() && !n.copying(v) {
		n.startSync(v, v.ID, false)
	}
}

func (n *Node) startSync(v *vnode, end ID, filling bool) {
	s := &v.sync
	*s = syncState{due: filling, seq: n.nextSeq(), since: n.ticks, start: v.predecessor.ID, end: end, filling: filling, waiting: n.others(v)}
	m := Message{Type: MsgSync, Src: v.VNode, Seq: s.seq, Key: s.start, End: end, Filling: filling, Incomplete: !filling && n.fetchesIn(s.start, end)}
	m.Digest, m.LargeDigest = n.store.digests(s.start, end, n.now)
	replicas := n.replicas(v)
	if n.resting && !filling { // the others hand over what they have of the arc
		s.waiting = slices.Clone(replicas)
	}
	n.claim(s.start, end)
	for _, p := range s.waiting {
		m.To, m.Replica = p, slices.Contains(replicas, p)
		n.send(m)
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
	if m.Replica {
		n.claim(m.Key, m.End)
	}
	small, large := n.store.digests(m.Key, m.End, n.now)
	answer := Message{Type: MsgSynced, Dst: m.Src, Seq: m.Seq, Match: small == m.Digest, LargeMatch: large == m.LargeDigest}
	t := &transfer{purpose: toFill, owner: m.Src, start: m.Key, end: m.End, small: !answer.Match}
	if !m.Filling {
		t.purpose, answer.Durable = toCompare, m.Replica
		answer.Incomplete = !answer.LargeMatch && (m.Incomplete || n.fetchesIn(m.Key, m.End))
	}
	t.offer, t.last = !answer.LargeMatch && !answer.Incomplete, answer
	n.startTransfer(m.From, t)
}

func (n *Node) receiveSynced(v *vnode, m Message) {
	s := &v.sync
	i := slices.Index(s.waiting, m.From)
	if m.Seq != s.seq || i < 0 {
		return
	}
	s.waiting, s.answered = slices.Delete(s.waiting, i, i+1), append(s.answered, m.From)
	if !s.filling && slices.Contains(n.replicas(v), m.From) {
		if offer := !m.LargeMatch && !m.Incomplete; offer || !m.Match {
			n.startTransfer(m.From, &transfer{purpose: toReplica, owner: v.VNode, start: s.start, end: s.end, small: !m.Match, offer: offer})
		}
		s.due, s.unconfirmed = s.due || !m.Match, s.unconfirmed || !m.LargeMatch || m.Incomplete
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
	s := &v.sync
	if len(s.waiting) == 0 && s.end == v.ID {
		v.compared = comparison{s.start, s.answered}
	}
	if len(s.waiting) > 0 || !s.filling {
		return
	}
	if s.filling = false; s.start == v.predecessor.ID {
		v.serves, v.served = true, s.start
		n.join()
	}
	n.syncToServe(v)
}

// releaseDisplaced begins to hand over the keys that other peers hold since the ring has changed.
// This peer gets none of their changes, and a partition would have it serve what has been replaced.
// If it is a replica after all, the owner's answer claims the key again.
func (n *Node) releaseDisplaced() {
	for e := range n.store.all() {
		if !slices.Contains(n.likelyHolders(e.id, 1+Replicas), n.cfg.Self) {
			e.claimed = n.ticks - strayTicks
		}
	}
	n.sweep()
}

// sweep forgets the records whose time is over, and notes the keys that no owner has asked
// this peer to keep.
func (n *Node) sweep() {
	n.strays = nil
	for _, e := range slices.Collect(n.store.all()) {
		n.forget(e, func(it item) bool { return passed(it.Forgotten, n.now) })
		if len(e.items) > 0 && n.stray(e) {
			n.strays = append(n.strays, e.id)
		}
	}
}

func (n *Node) stray(e *entry) bool { return e != nil && n.unclaimed(e) && !n.keeps(e) }

func (n *Node) unclaimed(e *entry) bool { return n.ticks-e.claimed >= strayTicks }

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
	for len(n.strays) > 0 && n.handOvers < maxHandOvers {
		id := n.strays[0]
		if n.strays = n.strays[1:]; !n.stray(n.store.get(id)) {
			continue
		}
		m := n.store.get(id).contents(n.now, true, true)
		m.Type, m.Key = MsgHandOver, id
		n.handOvers++
		n.request(m, func(r Result) {
			if e := n.store.get(id); r.Err == nil && n.stray(e) {
				n.forget(e, func(item) bool { return true })
			}
			if n.handOvers--; r.Err == nil {
				n.handOverStrays()
			}
		})
	}
}
