package virtual

import (
	"net/netip"
	"slices"
)

// firstMappedPort is where a NAT that changes ports begins.
const firstMappedPort = 50000

// nat is a router that masquerades, as Linux does: a source keeps its outer port for all
// destinations, and only those may answer it (RFC 4787 §4.1, §5). It has no hairpinning and no timeout.
type nat struct {
	outer       netip.Addr
	inside      netip.Prefix
	parent      *nat // that it is behind; nil: none
	changePorts bool
	exempt      []netip.Addr // see Exempt

	ports    map[netip.AddrPort]uint16 // the outer one, by source
	mappings map[natFlow]netip.AddrPort
}

type natFlow struct {
	port   uint16
	remote netip.AddrPort
}

// AddNAT puts the addresses of a prefix behind a router. That is behind another one if
// that has been added before, and has outer in its prefix. No two prefixes may overlap.
func (n *Network) AddNAT(outer netip.Addr, inside netip.Prefix, changePorts bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.nats = append(n.nats, &nat{
		outer: outer, inside: inside, parent: n.natOf(outer), changePorts: changePorts,
		ports: map[netip.AddrPort]uint16{}, mappings: map[natFlow]netip.AddrPort{},
	})
}

// Exempt makes the router of an address a UPF: other hosts have a route to what is behind it, and
// it does not masquerade towards some destinations.
func (n *Network) Exempt(inside netip.Addr, destinations ...netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.natOf(inside).exempt = destinations
}

// Rebind has the router of an address forget its mappings, and choose other ports.
func (n *Network) Rebind(inside netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	r, used := n.natOf(inside), map[netip.AddrPort]uint16{}
	for _, port := range r.ports {
		used[netip.AddrPortFrom(r.outer, port)] = port
	}
	r.ports, r.mappings = used, map[natFlow]netip.AddrPort{}
}

// natOf returns the router that an address is behind, or nil.
func (n *Network) natOf(a netip.Addr) *nat {
	return n.findNAT(func(r *nat) bool { return r.inside.Contains(a) })
}

func (n *Network) findNAT(matches func(*nat) bool) *nat {
	if i := slices.IndexFunc(n.nats, matches); i >= 0 {
		return n.nats[i]
	}
	return nil
}

// translate returns the addresses of a packet as its receiver sees them; false if a router drops it.
func (n *Network) translate(from, to netip.AddrPort) (source, destination netip.AddrPort, ok bool) {
	if to.Addr().IsLoopback() {
		return from, to, true
	}
	behind := n.natOf(from.Addr())
	for ; behind != nil && !behind.inside.Contains(to.Addr()); behind = behind.parent {
		if to.Addr() == behind.outer {
			return from, to, false
		}
		if !slices.Contains(behind.exempt, to.Addr()) {
			from = behind.masquerade(from, to)
		}
	}
	for {
		r := n.findNAT(func(r *nat) bool { return r.parent == behind && r.outer == to.Addr() })
		if r == nil {
			last := n.natOf(to.Addr())
			return from, to, last == behind || last != nil && last.exempt != nil
		}
		behind = r
		to, ok = r.mappings[natFlow{to.Port(), from}]
		if !ok {
			return from, to, false
		}
	}
}

func (r *nat) masquerade(from, to netip.AddrPort) netip.AddrPort {
	port, mapped := r.ports[from]
	if !mapped {
		port = from.Port()
		if r.changePorts || r.taken(port) {
			port = uint16(firstMappedPort + len(r.ports))
		}
		r.ports[from] = port
	}
	r.mappings[natFlow{port, to}] = from
	return netip.AddrPortFrom(r.outer, port)
}

func (r *nat) taken(port uint16) bool {
	for _, p := range r.ports {
		if p == port {
			return true
		}
	}
	return false
}
