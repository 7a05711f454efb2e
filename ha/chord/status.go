package chord

import (
	"encoding/binary"
	"math"
	"slices"
	"time"
)

// VNodeStatus is the state of one virtual node. Its slices are not to be modified.
type VNodeStatus struct {
	VNode
	Member      bool
	Serving     bool // it has its arc's records
	Predecessor VNode
	Successors  []VNode
	Fingers     []Finger
}

// Share returns the part of the circle that the virtual node owns, 0 without a predecessor.
func (v VNodeStatus) Share() float64 {
	if v.Predecessor.IsZero() {
		return 0
	}
	return math.Ldexp(float64(binary.BigEndian.Uint64(v.ID[:])-binary.BigEndian.Uint64(v.Predecessor.ID[:])-1), -64)
}

// VNodes returns the peer's virtual nodes, by ID.
func (n *Node) VNodes() []VNodeStatus {
	all := make([]VNodeStatus, len(n.vnodes))
	for i, v := range n.vnodes {
		all[i] = VNodeStatus{v.VNode, v.member, v.ready(), v.predecessor, v.successors, slices.Clone(v.fingers)}
	}
	return all
}

// Joined reports whether every virtual node is a member and has its arc's records. After
// a failure it can be false again for a moment.
func (n *Node) Joined() bool {
	return !slices.ContainsFunc(n.vnodes, func(v *vnode) bool { return !v.ready() })
}

// Peers returns the other peers that the virtual nodes point to, sorted. At an
// ordinary node they are the super nodes that are up.
func (n *Node) Peers() (peers []Peer) {
	if n.attachment != nil {
		peers, _ = n.supers()
	}
	for _, v := range n.vnodes {
		peers = append(append(peers, v.predecessor.Peer), n.others(v)...)
		for _, f := range v.fingers {
			peers = append(peers, f.Node.Peer)
		}
	}
	return n.otherPeers(peers)
}

// otherPeers returns a list sorted, without duplicates and without this peer.
func (n *Node) otherPeers(list []Peer) []Peer {
	peers := slices.Sorted(slices.Values(list))
	return slices.DeleteFunc(slices.Compact(peers), func(p Peer) bool { return p == "" || p == n.cfg.Self })
}

// DownPeers returns the super nodes that are down and have not left.
func (n *Node) DownPeers() (peers []Peer) {
	if n.ordinary {
		_, peers = n.supers()
	}
	for _, a := range n.absent {
		if a.down && !a.left {
			peers = append(peers, a.peer)
		}
	}
	return peers
}

// Keys returns how many keys the peer owns, and how many more it keeps.
func (n *Node) Keys() (owned, replicated int) { return n.count(func(*entry) bool { return true }) }

// Users is Keys for the keys that are users by Config.IsUser.
func (n *Node) Users(now time.Time) (owned, replicated int) {
	return n.count(func(e *entry) bool {
		return slices.ContainsFunc(e.items, func(it item) bool {
			return it.current(now) && (n.cfg.IsUser == nil || n.cfg.IsUser(it.Key, it.Name))
		})
	})
}

// Owned returns the records of one name among the keys that the peer serves.
func (n *Node) Owned(now time.Time, name string) (all []Record) {
	for e := range n.store.all() {
		if at, ok := e.find(name); ok && e.items[at].current(now) && n.serving(e.id) != nil {
			all = append(all, e.items[at].record(now))
		}
	}
	return all
}

func (n *Node) count(counts func(*entry) bool) (owned, replicated int) {
	for e := range n.store.all() {
		if !counts(e) {
			continue
		}
		if _, v := n.around(e.id); v != nil && v.owns(e.id) {
			owned++
		} else if !n.ordinary && (!n.unclaimed(e) || !n.keeps(e)) {
			replicated++
		}
	}
	return owned, replicated
}
