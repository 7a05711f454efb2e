package chord

import (
	"maps"
	"slices"
)

// Leave copies the peer's arcs to one more successor, and then tells the ring. The peer
// serves until its arcs are on their disks; Left reports the end. An ordinary node only detaches.
func (n *Node) Leave() {
	n.leaving, n.leavingSince = true, n.ticks
	for _, v := range n.vnodes {
		v.sync.due = true
	}
}

// Left reports whether Leave has ended. Requests then fail with ErrLeft.
func (n *Node) Left() bool { return n.left }

func (n *Node) finishLeaving() {
	unsynced := func(v *vnode) bool {
		arcless := v.predecessor.IsZero() && n.ticks-n.leavingSince > timeoutTicks
		return v.member && !arcless && (!v.ready() || v.sync.due || v.sync.unconfirmed || len(v.sync.waiting) > 0)
	}
	n.handedOver = n.handedOver || n.leaving && !slices.ContainsFunc(n.vnodes, unsynced)
	if !n.handedOver || n.left || len(n.writes) > 0 {
		return
	}
	n.detach(n.Super())
	if !n.ordinary {
		for _, p := range n.otherPeers(append(n.Peers(), n.Attached()...)) {
			n.send(Message{Type: MsgLeave, To: p})
		}
	}
	for _, v := range n.vnodes {
		v.member = false
	}
	n.left = true
	for _, seq := range slices.Sorted(maps.Keys(n.requests)) {
		n.sendRequest(seq)
	}
}
