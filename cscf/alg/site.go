package alg

import (
	"net/netip"

	"bellwether/controller/state"
)

// Site is the machine whose relay has the sessions of an ALG. Its methods must not block.
type Site interface {
	// Holder names the node whose gateway may poll.
	Holder() string
	// Share returns the ALG's position among those that divide the port range, and their number.
	Share() (rank, of int)
	// Free reports whether no other program is known to have a port.
	Free(port uint16) bool
	// Local returns the relay's address in the family of remote, which may be zero.
	Local(remote netip.Addr) netip.Addr
	// Public returns what a side is given in place of the local address, or zero. peer is the user agent.
	Public(side Direction, local, peer netip.Addr) netip.Addr
	// Isolates reports whether other parties may be unable to reach a user agent, whatever its SDP says.
	Isolates(peer netip.Addr) bool
	// Masqueraded reports whether a peer's packets come in only after the relay has sent it one.
	Masqueraded(peer netip.Addr) bool
}

// groupSite is the service address of a P-CSCF group.
type groupSite struct {
	group state.GroupID
	state func() *state.State
}

func (s groupSite) Holder() string {
	st := s.state()
	return st.Holder(st.HomeNode(s.group))
}

func (s groupSite) Share() (rank, of int) { return rankAtAddress(s.state(), s.group) }

func (groupSite) Free(uint16) bool { return true } // the polls tell

func (groupSite) Masqueraded(netip.Addr) bool { return false }

func (s groupSite) Local(remote netip.Addr) netip.Addr {
	at, _ := s.state().ServiceAddrFor(s.group, remote)
	return at.Addr().Unmap()
}

func (s groupSite) Public(side Direction, local, peer netip.Addr) netip.Addr {
	if side == core || state.IsPrivate(peer) {
		return netip.Addr{}
	}
	return s.state().PublicAddresses()[local]
}

func (s groupSite) Isolates(peer netip.Addr) bool {
	return len(s.state().PublicAddresses()) > 0 && !state.IsPrivate(peer) // the cluster is behind a NAT
}
