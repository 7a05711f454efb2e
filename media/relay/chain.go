package relay

import (
	"maps"
	"net/netip"
	"slices"
)

// Two sides of one gateway that name each other are chained: they hand packets over in memory.

// register replaces the call's ports in the gateway, and chains its sides anew. It needs
// Gateway.control, and the lock of a shard that has every session which the call names.
func (c *call) register(old []netip.AddrPort) {
	g := c.gateway
	g.mu.Lock()
	for _, addr := range old {
		delete(g.ports, addr)
		if g.portsAt[addr.Addr()]--; g.portsAt[addr.Addr()] == 0 {
			delete(g.portsAt, addr.Addr())
		}
	}
	for local, p := range c.ports {
		for _, addr := range [2]netip.AddrPort{local, p.public} {
			g.ports[addr] = p
			g.portsAt[addr.Addr()]++
		}
	}
	g.addresses.Store(new(slices.Collect(maps.Keys(g.portsAt))))
	g.mu.Unlock()
	g.revision.Add(1)
	for _, s := range c.sides {
		if s.chained != nil {
			s.chained.chained, s.chained = nil, nil
		}
	}
	for _, s := range c.sides {
		if other := g.sideAt(s.Remote); other != nil && other != s && other.chained == nil && g.sideAt(other.Remote) == s {
			other.offloaded.remove()
			other.other.offloaded.remove()
			s.chained, other.chained = other, s
		}
	}
}

// sideAt needs Gateway.control.
func (g *Gateway) sideAt(addr netip.AddrPort) *side {
	if p := g.ports[addr]; p != nil {
		return p.component.side
	}
	return nil
}

// hasAddress reports whether any session has a port at a local or public address.
func (g *Gateway) hasAddress(a netip.Addr) bool { return slices.Contains(*g.addresses.Load(), a) }

// hasPort takes no lock for the address of another machine, so that loops share none.
func (g *Gateway) hasPort(addr netip.AddrPort) bool {
	if !g.hasAddress(addr.Addr()) {
		return false
	}
	g.mu.RLock()
	defer g.mu.RUnlock()
	return g.ports[addr] != nil
}

// resolve finds out, after a change of any session, whether the peer is in this gateway.
func (s *side) resolve() {
	g := s.call.gateway
	if revision := g.revision.Load(); s.revision != revision {
		s.revision = revision
		for _, c := range s.components() {
			c.internal = s.chained != nil || g.hasPort(s.Remote) || g.hasPort(c.Destination())
		}
	}
}
