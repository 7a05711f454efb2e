package chord

import "slices"

// circle has the virtual nodes of the peers that this one knows, by ID.
type circle struct {
	peers  []Peer
	vnodes []VNode
	ticks  int // one more than the tick at which peers were compared
}

// LikelyOwner returns the peer that owns a key if the ring has no peers but those that this one
// knows; "" if that is this peer. It sends nothing. In a ring of some dozen peers it is nearly always
// right, but only the peer itself can tell.
func (n *Node) LikelyOwner(key ID) Peer {
	c := &n.circle
	if c.ticks != n.ticks+1 {
		c.ticks = n.ticks + 1
		peers := n.Peers()
		if !n.ordinary {
			peers = append(peers, n.cfg.Self)
		}
		if !slices.Equal(peers, c.peers) {
			c.peers, c.vnodes = peers, nil
			for _, p := range peers {
				for i := range n.cfg.VirtualNodes {
					c.vnodes = append(c.vnodes, NewVNode(p, uint8(i)))
				}
			}
			slices.SortFunc(c.vnodes, func(a, b VNode) int { return a.ID.Compare(b.ID) })
		}
	}
	if len(c.vnodes) == 0 {
		return ""
	}
	at, _ := slices.BinarySearchFunc(c.vnodes, key, func(v VNode, key ID) int { return v.ID.Compare(key) })
	if p := c.vnodes[at%len(c.vnodes)].Peer; p != n.cfg.Self && !n.IsDown(p) {
		return p
	}
	return ""
}
