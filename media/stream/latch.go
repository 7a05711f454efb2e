package stream

import (
	"cmp"
	"net/netip"
	"time"
)

const (
	// RebindTimeout is how long a source must be silent before its SSRC may continue from
	// another port, as after a NAT has lost its mapping.
	RebindTimeout = 200 * time.Millisecond
	// learnTimeout is how long a learned source must be silent before another SSRC may
	// replace it, and how long after a new SDP RebindTimeout is enough.
	learnTimeout = 2 * time.Second
)

// Latch decides which source is the peer, and so where packets are sent. It is restricted
// latching (RFC 7362 §5): a source has the IP address of the peer's SDP or signalling.
type Latch struct {
	source netip.AddrPort // zero until a packet is accepted
	ssrc   uint32
	heard  time.Time

	remote     netip.AddrPort // in SDP
	signalling netip.Addr
	openUntil  time.Time      // the end of learning after a new SDP
	previous   netip.AddrPort // may still be sending, and is refused until openUntil
	ambiguous  bool           // previous was behind a NAT, so it may be the new port, used before the answer
}

// Signal sets what the signalling says. renewed means a new version of the SDP.
func (l *Latch) Signal(remote netip.AddrPort, signalling netip.Addr, renewed bool, now time.Time) {
	if remote == l.remote && signalling == l.signalling && !renewed {
		return
	}
	moved := remote != l.remote && l.remote.IsValid()
	l.ambiguous = l.source != l.remote
	l.remote, l.signalling, l.openUntil, l.previous = remote, signalling, now.Add(learnTimeout), netip.AddrPort{}
	if moved || !l.eligible(l.source) {
		l.source, l.previous = netip.AddrPort{}, l.source
	}
}

func (l *Latch) eligible(from netip.AddrPort) bool {
	return from.Addr() == l.remote.Addr() || from.Addr() == l.signalling
}

// Admits reports whether a packet may be the peer's. quiet says that the source is not
// expected to send, so that its silence does not make room for another SSRC.
func (l *Latch) Admits(from netip.AddrPort, ssrc uint32, quiet bool, now time.Time) bool {
	if from == l.source || from == l.remote {
		return true
	}
	open, silence := now.Before(l.openUntil), now.Sub(l.heard)
	switch {
	case !l.eligible(from):
		return false
	case open && from == l.previous:
		return l.ambiguous && silence >= RebindTimeout
	case !l.source.IsValid(), ssrc == l.ssrc && silence >= RebindTimeout:
		return true
	case l.source == l.remote:
		return false
	case open:
		return l.source == l.previous || ssrc == l.ssrc || silence >= RebindTimeout
	}
	return !quiet && silence >= learnTimeout
}

// Accept locks the latch on the source of an admitted packet.
func (l *Latch) Accept(from netip.AddrPort, ssrc uint32, now time.Time) {
	if from != l.source && from != l.previous {
		l.openUntil = time.Time{}
	}
	l.source, l.ssrc, l.heard = from, ssrc, now
}

// Resume takes the source that another node learned for the same address in SDP.
func (l *Latch) Resume(s Learned, now time.Time) {
	if s.Source.IsValid() && (s.Remote == l.remote || !s.Remote.IsValid()) && l.eligible(s.Source) {
		l.Accept(s.Source, s.SSRC, now)
	}
}

// Learned is what a latch knows beyond the signalling. Nodes of different releases exchange it.
type Learned struct {
	Remote netip.AddrPort `cbor:"1,keyasint,omitzero"`
	Source netip.AddrPort `cbor:"2,keyasint,omitzero"`
	SSRC   uint32         `cbor:"3,keyasint,omitzero"`
}

// Learned returns the value for Resume; zero if packets go to the address in SDP.
func (l *Latch) Learned() Learned {
	if l.Destination() == l.remote {
		return Learned{}
	}
	return Learned{Remote: l.remote, Source: l.source, SSRC: l.ssrc}
}

// Nominate sets a source that ICE has verified.
func (l *Latch) Nominate(source netip.AddrPort) { l.source = source }

// Source returns where the peer sends from; zero until a packet is accepted.
func (l *Latch) Source() netip.AddrPort { return l.source }

// Heard returns the time of the last accepted packet.
func (l *Latch) Heard() time.Time { return l.heard }

// SSRC returns that of the last accepted packet.
func (l *Latch) SSRC() uint32 { return l.ssrc }

// Destination returns the source, or else the address in SDP.
func (l *Latch) Destination() netip.AddrPort { return cmp.Or(l.source, l.remote) }
