package stream

import (
	"net/netip"
	"time"

	"bellwether/media/relay/session"
)

// Peer is the far end of a user agent's RTP or RTCP: a Latch under the rule of Destinations.
// It may run on a node's machine if its SIP or its packets come from there.
type Peer struct {
	Destinations Destinations

	latch    Latch
	attached bool
	allowed  bool           // media may go to the latch's destination
	former   netip.AddrPort // of a peer that was detached, and may still be sending
}

// Signal is Latch.Signal, and reports whether the address in SDP has changed. The zero
// address detaches the peer: nothing is sent to it or taken from it.
func (p *Peer) Signal(remote netip.AddrPort, signalling netip.Addr, renewed bool, now time.Time) (moved bool) {
	if !signalling.IsValid() { // a PN's relay names its public address, and the router may do no hairpinning
		remote = netip.AddrPortFrom(p.Destinations.state().LocalAddr(remote.Addr()), remote.Port())
	}
	moved = remote != p.Remote()
	if !p.attached && remote.IsValid() && remote != p.latch.remote {
		p.former = p.latch.Destination()
	}
	if p.attached = remote.IsValid(); !p.attached {
		return moved
	}
	p.latch.Signal(remote, signalling, renewed, now)
	if d := p.Destinations; p.latch.source.IsValid() || !signalling.IsValid() || d.IsLocal(signalling) {
		p.allowed = d.allowLocal(p.latch.Destination())
	} else {
		p.allowed = Remote(remote, signalling) == remote && d.Allow(remote, session.PortRange{})
	}
	return moved
}

// Accept reports whether a packet is the peer's, and latches on its source if so. quiet is
// that of Latch.Admits.
func (p *Peer) Accept(from netip.AddrPort, ssrc uint32, quiet bool, now time.Time) bool {
	if !p.attached || !p.latch.Admits(from, ssrc, quiet, now) {
		return false
	}
	if from != p.latch.source {
		if from == p.former && from != p.latch.remote || !p.Destinations.allowLocal(from) {
			return false
		}
		p.allowed = true
	}
	p.latch.Accept(from, ssrc, now)
	return true
}

// Destination returns where media goes; zero for nowhere.
func (p *Peer) Destination() netip.AddrPort {
	if !p.attached || !p.allowed {
		return netip.AddrPort{}
	}
	return p.latch.Destination()
}

// Remote returns the address that Signal has set.
func (p *Peer) Remote() netip.AddrPort {
	if !p.attached {
		return netip.AddrPort{}
	}
	return p.latch.remote
}

// SSRC returns that of the last accepted packet.
func (p *Peer) SSRC() uint32 { return p.latch.ssrc }

// Heard returns the time of the last accepted packet.
func (p *Peer) Heard() time.Time { return p.latch.heard }
