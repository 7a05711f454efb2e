package chord

import "slices"

// circle has the virtual nodes of the peers that this one knows, by ID.
type circle struct {
	peers  []Peer
	vnodes []VNode
	ticks  int // one more than the tick at which peers were compared
}

// likelyHolders returns the first peers at or after a key if the ring has no peers but those that
// this one knows. In a ring of some dozen peers it is nearly always right.
func (n *Node) likelyHolders(key ID, count int) (holders []Peer) {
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
	at, _ := slices.BinarySearchFunc(c.vnodes, key, func(v VNode, key ID) int { return v.ID.Compare(key) })
	for ; len(holders) < min(count, len(c.peers)); at++ {
		if p := c.vnodes[at%len(c.vnodes)].Peer; !slices.Contains(holders, p) {
			holders = append(holders, p)
		}
	}
	return holders
}

// LikelyOwner returns the peer that owns a key, as far as this one knows the ring; "" if that is
// this peer. It sends nothing, so only the peer itself can tell.
func (n *Node) LikelyOwner(key ID) Peer {
	if first := n.likelyHolders(key, 1); len(first) > 0 && first[0] != n.cfg.Self && !n.IsDown(first[0]) {
		return first[0]
	}
	return ""
}
