package stream

import (
	"log/slog"
	"net"
	"net/netip"
	"slices"

	"bellwether/controller/state"
	"bellwether/media/relay/session"
)

const firstUserPort = 1024 // RFC 6335 §6

var thisNetwork = netip.MustParsePrefix("0.0.0.0/8")

// MayReach reports whether a socket at own may send media to an address at all.
func MayReach(to netip.AddrPort, own netip.Addr) bool {
	a := to.Addr().Unmap()
	return to.Port() >= firstUserPort && (a.IsGlobalUnicast() && !thisNetwork.Contains(a) ||
		a.IsLoopback() && own.IsLoopback() || a.IsLinkLocalUnicast() && own.IsLinkLocalUnicast())
}

// Remote returns the address in a party's SDP as it takes effect. A party at a public address
// cannot name a private one, and is taken to be behind a NAT. signalling is where its SIP
// comes from; zero if the SDP is trusted.
func Remote(named netip.AddrPort, signalling netip.Addr) netip.AddrPort {
	if a := named.Addr(); a.IsValid() && !a.IsUnspecified() && state.IsPrivate(a) && signalling.IsValid() && !state.IsPrivate(signalling) {
		return netip.AddrPortFrom(signalling, named.Port())
	}
	return named
}

// IsNode reports whether an address is a node's service or cluster address.
func IsNode(st *state.State, a netip.Addr) bool {
	for n := range st.Nodes() {
		if hasAddr(n, a) {
			return true
		}
	}
	return false
}

func hasAddr(n state.Node, a netip.Addr) bool {
	cluster, _ := netip.ParseAddrPort(n.ClusterAddr)
	return a.IsValid() && (a == n.Service || a == n.Service6 || a == cluster.Addr())
}

// Destinations decides where media may go, so that SDP cannot direct packets at the
// services of a node.
type Destinations struct {
	Own     netip.Addr          // of the sender. If it is a loopback address, so are those of the phones
	Machine []netip.Addr        // the other addresses of this machine
	State   func() *state.State // nil outside a cluster
	IsRTP   func(uint16) bool   // whether a port is for the RTP of voicemail or web calls; may be nil
}

// NewDestinations returns the rule for a sender on this machine. public is its address
// behind a 1:1 NAT, or zero.
func NewDestinations(own, public netip.Addr, current func() *state.State, log *slog.Logger) Destinations {
	d := Destinations{Own: own.Unmap(), State: current}
	if public.IsValid() {
		d.Machine = append(d.Machine, public.Unmap())
	}
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		log.Warn("list the addresses that media must not be sent to", "err", err)
	}
	for _, a := range addrs {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil {
			d.Machine = append(d.Machine, prefix.Addr())
		}
	}
	return d
}

var noCluster = state.New()

func (d Destinations) state() *state.State {
	if d.State == nil {
		return noCluster
	}
	return d.State()
}

// IsNode reports whether an address is that of a node in the sender's cluster.
func (d Destinations) IsNode(a netip.Addr) bool { return IsNode(d.state(), a) }

// IsLocal reports whether an address is that of this machine or of a node.
func (d Destinations) IsLocal(a netip.Addr) bool {
	a = d.state().LocalAddr(a)
	return a == d.Own || slices.Contains(d.Machine, a) || d.IsNode(a)
}

// Allow reports whether media may go to an address. At a node it reaches only the media
// ports. earlier is the relays' range when the call began.
func (d Destinations) Allow(to netip.AddrPort, earlier session.PortRange) bool {
	st, port := d.state(), to.Port()
	low, high := st.MediaPorts()
	isRelay := st.IsServiceAddr(st.LocalAddr(to.Addr())) && (session.PortRange{Low: low, High: high}.Contains(port) || earlier.Contains(port))
	return d.allowLocal(to) && (!d.IsLocal(to.Addr()) || d.Own.IsLoopback() || isRelay || d.IsRTP != nil && d.IsRTP(port))
}

// AllowSource reports whether media may go back to a party on this machine or a node's, which
// has sent a packet from source. sender is where its SDP has come from.
func (d Destinations) AllowSource(source netip.AddrPort, sender netip.Addr) bool {
	return sender.IsValid() && d.IsLocal(sender) && d.allowLocal(source)
}

// allowLocal is Allow for a peer that may run on a node's machine.
func (d Destinations) allowLocal(to netip.AddrPort) bool {
	st := d.state()
	addr, port := st.LocalAddr(to.Addr()), to.Port()
	for n := range st.Nodes() {
		if hasAddr(n, addr) && slices.ContainsFunc(state.Kinds, func(k state.Kind) bool { return port == n.Port(k) || port == n.DirectPort(k) }) {
			return false
		}
	}
	return MayReach(to, d.Own)
}
