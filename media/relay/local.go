package relay

import (
	"net/netip"

	"bellwether/media/stream"
)

// These are for a peer on the gateway's own machine; see Config.AllowSource.

// mayAnswer is mayReach for an address from which a packet has come.
func (c *component) mayAnswer(source netip.AddrPort) bool {
	return c.side.mayReach(source) || c.isLocalPeer(source)
}

func (c *component) isLocalPeer(source netip.AddrPort) bool {
	s := c.side
	allow := s.call.gateway.config.AllowSource
	return (s.endpoint != nil || source.Port() == c.named().Port()) && allow != nil && stream.MayReach(source, s.Public) && allow(source, s.Sender)
}

// named returns the address in the peer's SDP.
func (c *component) named() netip.AddrPort {
	if c == &c.side.rtcp {
		return c.side.RemoteRTCP
	}
	return c.side.Remote
}

// sourceOf returns the source that a packet counts as having. Within a machine, Linux gives that
// of a socket without an address the address of its destination.
func (c *component) sourceOf(from netip.AddrPort) netip.AddrPort {
	if s, a := c.side, from.Addr(); a == s.Local.Addr() && a != c.named().Addr() && a != s.Signalling && c.isLocalPeer(from) {
		return netip.AddrPortFrom(s.Sender, from.Port())
	}
	return from
}
