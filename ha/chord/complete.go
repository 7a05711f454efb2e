package chord

import (
	"maps"
	"slices"
)

// comparison is a finished comparison of a virtual node's whole arc.
type comparison struct {
	start ID
	peers []Peer // that have answered
}

// Complete reports whether every key has its records here. It may not if more than Replicas
// peers went down within half a minute, too soon to be replaced. Such a peer counts until it
// is up and its records have come.
func (n *Node) Complete() bool {
	ticks := slices.Collect(maps.Values(n.returning))
	for _, a := range n.absent {
		if a.down && !a.left {
			ticks = append(ticks, a.since)
		}
	}
	slices.Sort(ticks)
	for i := Replicas; i < len(ticks); i++ {
		if ticks[i]/RoundTicks-ticks[i-Replicas]/RoundTicks <= eagerRounds {
			return false
		}
	}
	return true
}

// Settled reports whether no super node can have a later version of a record than its owner: none
// is down, and the arcs have been compared since the last one came back.
func (n *Node) Settled() bool {
	return n.Complete() && len(n.DownPeers()) == 0 && len(n.returning) == 0 && n.ticks >= n.unsettled
}

// awaitRecords notes that a peer is up again that may have the only copy of some records.
func (n *Node) awaitRecords(a *absence) {
	if n.unsettled = n.ticks + RepublishTicks; n.ordinary || n.Complete() {
		return
	}
	n.returning[a.peer], n.changed = a.since, n.ticks
	for _, v := range n.vnodes {
		v.compared, v.sync.due = comparison{}, true
	}
}

// checkReturning ends the wait for the peers whose records every virtual node has.
func (n *Node) checkReturning() {
	maps.DeleteFunc(n.returning, func(p Peer, _ int) bool {
		return !slices.ContainsFunc(n.vnodes, func(v *vnode) bool { return !n.hasRecordsOf(v, p) })
	})
}

// hasRecordsOf reports whether v has what a peer keeps of its arc. A peer that is not among
// v's successors keeps nothing of it, but only a ring that has stopped changing shows that.
func (n *Node) hasRecordsOf(v *vnode, p Peer) bool {
	if !v.ready() || v.predecessor.IsZero() || v.compared.start != v.predecessor.ID ||
		slices.ContainsFunc(n.others(v), func(q Peer) bool { return !slices.Contains(v.compared.peers, q) }) {
		return false
	}
	stable := mergeRounds * RoundTicks
	if len(v.successors) < n.cfg.Successors { // the peer answers, and does not join
		stable = 2 * RepublishTicks
	}
	return slices.Contains(v.compared.peers, p) || n.ticks-n.changed > stable
}
