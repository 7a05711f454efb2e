package state

import (
	"net/netip"
	"slices"
)

// MethodSetting begins the names of the settings that say how workers of a kind
// send: the kind follows. By method one, the default, everything goes through a
// front; by method two they send to each other from addresses of their own.
const MethodSetting = "routing."

// The methods.
const (
	MethodOne = "one"
	MethodTwo = "two"
)

// directPorts is by how much a worker's own port is above the entry port of its kind.
const directPorts = 10

// Direct reports whether workers of a kind send by method two.
func (s *State) Direct(k Kind) bool {
	v, _ := s.Setting(MethodSetting + string(k))
	return v == MethodTwo
}

// DirectPort returns the port at which the worker process of a node takes messages
// for a kind by itself; 0 where it does not, since that port is an entry or there is
// none.
func (n Node) DirectPort(k Kind) uint16 {
	port := n.Port(k) + directPorts
	if !k.Is(Direct) || port <= directPorts || slices.ContainsFunc(Kinds, func(other Kind) bool { return n.Port(other) == port }) {
		return 0
	}
	return port
}

// DirectAddr is the address of a group at which its worker process takes messages
// by itself, for a remote host as in ServiceAddrFor.
func (s *State) DirectAddr(g GroupID, remote netip.Addr) (netip.AddrPort, bool) {
	at, ok := s.ServiceAddrFor(g, remote)
	n, _, _ := s.home(g)
	group, _ := s.Group(g)
	port := n.DirectPort(group.Kind)
	return netip.AddrPortFrom(at.Addr(), port), ok && port != 0
}

// RouteAddr is the address of a group that routes between workers show: by method
// two that of its worker process. Requests for any I-CSCF come to its entry, where
// the one with the least load is chosen.
func (s *State) RouteAddr(g GroupID) (netip.AddrPort, bool) {
	if group, _ := s.Group(g); !group.Kind.Is(Balanced) && s.Direct(group.Kind) {
		if at, ok := s.DirectAddr(g, netip.Addr{}); ok {
			return at, true
		}
	}
	return s.ServiceAddr(g)
}
