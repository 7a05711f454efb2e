package relay

import (
	"cmp"
	"net/netip"
	"time"
)

const (
	// rebindTimeout is how long a source must be silent before its SSRC may continue from
	// another port, as after a NAT has lost its mapping.
	rebindTimeout = 200 * time.Millisecond
	// learnTimeout is how long a learned source must be silent before another SSRC may
	// replace it, and how long after a new SDP rebindTimeout is enough.
	learnTimeout = 2 * time.Second
)

// latch decides which source is the peer, and so where packets are sent. It is restricted
// latching (RFC 7362 §5): a source has the IP address of the peer's SDP or signalling.
type latch struct {
	source netip.AddrPort // zero until a packet is accepted
	ssrc   uint32
	heard  time.Time

	remote     netip.AddrPort // in SDP
	signalling netip.Addr
	openUntil  time.Time      // the end of learning after a new SDP
	previous   netip.AddrPort // may still be sending, and is refused until openUntil
	ambiguous  bool           // previous was behind a NAT, so it may be the new port, used before the answer
}

// signal sets what the signalling says. renewed means a new version of the SDP.
func (l *latch) signal(remote netip.AddrPort, signalling netip.Addr, renewed bool, now time.Time) {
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

func (l *latch) eligible(from netip.AddrPort) bool {
	return from.Addr() == l.remote.Addr() || from.Addr() == l.signalling
}

// admits reports whether a packet may be the peer's. quiet says that the source is not
// expected to send, so that its silence does not make room for another SSRC.
func (l *latch) admits(from netip.AddrPort, ssrc uint32, quiet bool, now time.Time) bool {
	if from == l.source || from == l.remote {
		return true
	}
	open, silence := now.Before(l.openUntil), now.Sub(l.heard)
	switch {
	case !l.eligible(from):
		return false
	case open && from == l.previous:
		return l.ambiguous && silence >= rebindTimeout
	case !l.source.IsValid(), ssrc == l.ssrc && silence >= rebindTimeout:
		return true
	case l.source == l.remote:
		return false
	case open:
		return l.source == l.previous || ssrc == l.ssrc || silence >= rebindTimeout
	}
	return !quiet && silence >= learnTimeout
}

// accept locks the latch on the source of an admitted packet.
func (l *latch) accept(from netip.AddrPort, ssrc uint32, now time.Time) {
	if from != l.source && from != l.previous {
		l.openUntil = time.Time{}
	}
	l.source, l.ssrc, l.heard = from, ssrc, now
}

// resume takes the source that another gateway learned for the same address in SDP.
func (l *latch) resume(s storedLatch, now time.Time) {
	if s.Source.IsValid() && (s.Remote == l.remote || !s.Remote.IsValid()) && l.eligible(s.Source) {
		l.accept(s.Source, s.SSRC, now)
	}
}

func (l *latch) destination() netip.AddrPort { return cmp.Or(l.source, l.remote) }
