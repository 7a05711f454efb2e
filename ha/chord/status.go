package chord

import (
	"encoding/binary"
	"math"
	"slices"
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

// Peers returns the other peers that the virtual nodes point to, sorted.
func (n *Node) Peers() (peers []Peer) {
	for _, v := range n.vnodes {
		peers = append(append(peers, v.predecessor.Peer), n.others(v)...)
		for _, f := range v.fingers {
			peers = append(peers, f.Node.Peer)
		}
	}
	slices.Sort(peers)
	return slices.DeleteFunc(slices.Compact(peers), func(p Peer) bool { return p == "" || p == n.cfg.Self })
}

// DownPeers returns the peers that are down and have not left, the earliest first.
func (n *Node) DownPeers() (peers []Peer) {
	for _, a := range n.absent {
		if a.down && !a.left {
			peers = append(peers, a.peer)
		}
	}
	return peers
}

// Complete reports whether every key has its records here. It may not if more than Replicas
// peers are down that went down within half a minute, too soon to be replaced.
func (n *Node) Complete() bool {
	var rounds []int
	for _, a := range n.absent {
		if a.down && !a.left {
			rounds = append(rounds, a.rounds)
		}
	}
	slices.Sort(rounds)
	for i := Replicas; i < len(rounds); i++ {
		if rounds[i]-rounds[i-Replicas] <= eagerRounds {
			return false
		}
	}
	return true
}

// IsDown reports whether a peer is known to be down, or to have left.
func (n *Node) IsDown(p Peer) bool { return n.isDown(p) }

// Keys returns how many keys the peer owns, and how many more it keeps.
func (n *Node) Keys() (owned, replicated int) {
	for e := range n.store.all() {
		if _, v := n.around(e.id); v != nil && v.owns(e.id) {
			owned++
		} else {
			replicated++
		}
	}
	return owned, replicated
}
