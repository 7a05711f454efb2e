package state

import (
	"net/netip"
	"slices"
)

// Renumber gives members other cluster addresses. A node that is still registered at its old
// one loses its service addresses, until it starts and registers the new ones. The command
// changes nothing unless the membership has the given revision.
type Renumber struct {
	Revision uint64            `cbor:"r"`
	Addrs    map[string]string `cbor:"a"` // by node name
}

func (r *Renumber) validate() error {
	if len(r.Addrs) > MaxMembers {
		return refuse(Limit, "a cluster has at most %d nodes", MaxMembers)
	}
	for _, text := range r.Addrs {
		if a, err := netip.ParseAddrPort(text); err != nil || a.Port() == 0 || a.Addr().Zone() != "" || len(text) > maxName {
			return invalid("a cluster address is not an IP address and port")
		}
	}
	return nil
}

// At returns m with other cluster addresses, by node name, and with the same revision.
func (m Membership) At(addrs map[string]string) Membership {
	m.Members = slices.Clone(m.Members)
	for i, member := range m.Members {
		if addr, ok := addrs[member.Name]; ok {
			m.Members[i].Addr = addr
		}
	}
	return m
}

func (c *change) renumber(r *Renumber) Result {
	m := c.s.membership.At(r.Addrs)
	if m.Revision != r.Revision {
		return Result{}
	}
	if m.Revision > 0 {
		m.Revision++
		if err := m.Validate(); err != nil {
			return refused(Conflict, "%v", err)
		}
		c.s.membership = m
	}
	for n := range valuesOf(c.nodes.fixed()) {
		if addr, ok := r.Addrs[n.Name]; ok && addr != n.ClusterAddr && n.Controller {
			n.ClusterAddr, n.Service, n.Service6 = addr, netip.Addr{}, netip.Addr{}
			c.nodes.put(n.Name, n)
		}
	}
	return Result{N: 1}
}

// standIn is the node at whose service addresses the groups of a renumbered node are reached,
// until that has its own again.
func (s *State) standIn(name string) (Node, bool) {
	if n, ok := s.Node(s.Holder(name)); ok && n.Service.IsValid() {
		return n, true
	}
	for n := range s.Nodes() {
		if n.Service.IsValid() {
			return n, true
		}
	}
	return Node{}, false
}
