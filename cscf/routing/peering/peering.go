// Package peering finds the flow from a CSCF to a trusted peer: an application server or
// a CSCF outside the cluster, whose address is in state.TrustedPeersSetting.
//
// It sends nothing and never blocks: a DNS name is resolved in the background, and the
// caller asks again. It returns no flow to an address that is not listed, so a route set
// cannot make the cluster a relay to other hosts. Peers are reached by UDP or TCP, and a
// request that needs TLS has no flow.
package peering

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"

	"bellwether/controller/state"
	"bellwether/cscf/routing/locate"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// Why there is no flow.
var (
	ErrUntrusted = errors.New("the address is not in the setting " + state.TrustedPeersSetting)
	ErrResolving = locate.ErrResolving

	errTransport = errors.New("peers are reached by UDP or TCP only")
	errFamily    = errors.New("the cluster has no service address of that IP version")
)

// Trusted reports whether a message came from the wire, and from a trusted peer.
func Trusted(st *state.State, from transaction.Peer) bool {
	return from.Group == 0 && st.TrustedPeer(from.Flow.Remote.Addr())
}

// NextHop returns the flow from a group to the top Route of a request, or else to its
// Request-URI (RFC 3261 §16.6 step 7).
func (r *Resolver) NextHop(st *state.State, from state.GroupID, m *sipmsg.Message) (transaction.Peer, error) {
	hops, err := r.NextHops(st, from, m)
	if err != nil {
		return transaction.Peer{}, err
	}
	return hops[0], nil
}

// NextHops is NextHop with the servers to try after it (RFC 3263 §4.3).
func (r *Resolver) NextHops(st *state.State, from state.GroupID, m *sipmsg.Message) (hops []transaction.Peer, err error) {
	if len(st.TrustedPeers()) == 0 {
		return nil, ErrUntrusted
	}
	route, _ := m.TopRoute()
	u, err := sipmsg.ParseURI(cmp.Or(route.URI, m.RequestURI()))
	if err != nil {
		return nil, fmt.Errorf("parse the next hop: %w", err)
	}
	transport := transportOf(u)
	if u.Scheme != "sip" || m.Secure() || transport != sipmsg.UDP && transport != sipmsg.TCP {
		return nil, errTransport
	}
	addrs, err := r.Servers(u, transport)
	for _, addr := range r.Order(addrs, m.ToTag() != "") {
		var to transaction.Peer
		if to, err = flowTo(st, from, transport, addr); err == nil && len(hops) < locate.MaxTries {
			hops = append(hops, to)
		}
	}
	if len(hops) == 0 {
		return nil, err
	}
	return hops, nil
}

// ResponseHop returns the flow for a response without a transaction, if its top Via is
// that of a trusted peer (RFC 3261 §18.2.2).
func ResponseHop(st *state.State, from state.GroupID, via sipmsg.Via) (transaction.Peer, bool) {
	addr, ok := transaction.ResponseAddr(via)
	transport, _ := sipmsg.ParseTransport(via.Transport)
	to, err := flowTo(st, from, transport, addr)
	return to, ok && err == nil
}

func flowTo(st *state.State, from state.GroupID, transport sipmsg.Transport, remote netip.AddrPort) (transaction.Peer, error) {
	remote = netip.AddrPortFrom(remote.Addr().Unmap(), remote.Port())
	local, ok := st.ServiceAddrFor(from, remote.Addr())
	switch {
	case transport != sipmsg.UDP && transport != sipmsg.TCP:
		return transaction.Peer{}, errTransport
	case !st.TrustedPeer(remote.Addr()):
		return transaction.Peer{}, fmt.Errorf("%s: %w", remote.Addr(), ErrUntrusted)
	case !ok || local.Addr().Is4() != remote.Addr().Is4():
		return transaction.Peer{}, errFamily
	}
	g, _ := st.Group(from)
	home, _ := st.Worker(g.Home)
	return transaction.Peer{Flow: sipmsg.Flow{Node: st.Holder(home.Node), Transport: transport, Local: local, Remote: remote}}, nil
}

// ServedUser returns the URI of the user on whose behalf a peer originates a request: that
// of P-Served-User, or else of P-Asserted-Identity (RFC 5502 §4.2); "" if there is none.
func ServedUser(m *sipmsg.Message) string {
	for _, h := range [...]sipmsg.Header{sipmsg.PServedUser, sipmsg.PAssertedIdentity} {
		for value := range m.Elements(h) {
			a, _ := sipmsg.ParseNameAddr(value)
			return a.URI
		}
	}
	return ""
}
