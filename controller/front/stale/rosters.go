package stale

import (
	"maps"
	"net/netip"

	"bellwether/cscf/sipmsg"
)

// maxRoster is how many connections a front can have.
const maxRoster = MaxConnections / 2

// Change is what a front tells the others of its connections. The keys are on the wire.
type Change struct {
	// Anew says that the connections of earlier changes count no more.
	Anew   bool          `cbor:"1,keyasint,omitempty"`
	Opened []sipmsg.Flow `cbor:"2,keyasint,omitempty"`
	Closed []uint64      `cbor:"3,keyasint,omitempty"` // by their Conn
}

// Rosters has the connections of the other fronts. The zero value is empty.
type Rosters struct {
	byNode map[string]map[uint64]ends // by Conn
}

// ends is a flow without its node and number, in a third of the memory.
type ends struct {
	local, remote         [16]byte
	localPort, remotePort uint16
	transport             sipmsg.Transport
}

// Apply takes a change of a node's front.
func (r *Rosters) Apply(node string, c Change) {
	if r.byNode == nil {
		r.byNode = map[string]map[uint64]ends{}
	}
	if c.Anew || r.byNode[node] == nil {
		r.byNode[node] = map[uint64]ends{}
	}
	roster := r.byNode[node]
	for _, conn := range c.Closed {
		delete(roster, conn)
	}
	for _, f := range c.Opened {
		if len(roster) < maxRoster {
			roster[f.Conn] = ends{f.Local.Addr().As16(), f.Remote.Addr().As16(), f.Local.Port(), f.Remote.Port(), f.Transport}
		}
	}
}

// Retain forgets the nodes that are no members.
func (r *Rosters) Retain(isMember func(node string) bool) {
	maps.DeleteFunc(r.byNode, func(node string, _ map[uint64]ends) bool { return !isMember(node) })
}

// Take returns the connections at a service address, and forgets them.
func (r *Rosters) Take(address netip.Addr) (flows []sipmsg.Flow) {
	for node, roster := range r.byNode {
		for conn, e := range roster {
			if e.local != address.As16() {
				continue
			}
			delete(roster, conn)
			flows = append(flows, sipmsg.Flow{
				Node: node, Transport: e.transport, Conn: conn,
				Local:  netip.AddrPortFrom(address, e.localPort),
				Remote: netip.AddrPortFrom(netip.AddrFrom16(e.remote).Unmap(), e.remotePort),
			})
		}
	}
	return flows
}
