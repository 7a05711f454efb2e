package bridge

import (
	"net/netip"
	"time"
)

// relatchTimeout is how long a latched source must be silent before another
// port of its address replaces it, as after a NAT has lost its mapping.
const relatchTimeout = 2 * time.Second

// latch decides which source is the SIP peer, and so where packets are sent
// (symmetric RTP, RFC 4961; latching, RFC 7362).
type latch struct {
	signalled netip.AddrPort // in SDP; invalid without a peer
	source    netip.AddrPort // invalid until a packet is accepted
	heard     time.Time

	// The previous peer may still be sending, and must not be latched again.
	previousSignalled, previousSource netip.AddrPort
}

// signal sets the address from SDP, and reports whether it has changed.
func (l *latch) signal(addr netip.AddrPort) bool {
	if addr == l.signalled {
		return false
	}
	if l.signalled.IsValid() {
		l.previousSignalled, l.previousSource = l.signalled, l.destination()
	}
	l.signalled, l.source = addr, netip.AddrPort{}
	return true
}

// accept reports whether a packet is the peer's. Only a plausible packet moves
// the latch to an address that was not signalled, and to another IP address
// only if translated says that the peer may be behind a NAT there.
func (l *latch) accept(from netip.AddrPort, plausible, translated bool, now time.Time) bool {
	switch {
	case !l.signalled.IsValid():
		return false
	case from == l.signalled || from == l.source:
	case !plausible || l.source == l.signalled:
		return false
	case from == l.previousSource && l.signalled != l.previousSignalled:
		return false
	case from.Addr() == l.source.Addr():
		if now.Sub(l.heard) < relatchTimeout {
			return false
		}
	case from.Addr() == l.signalled.Addr():
	case !translated || l.source.IsValid():
		return false
	}
	l.source, l.heard = from, now
	return true
}

func (l *latch) destination() netip.AddrPort {
	if l.source.IsValid() {
		return l.source
	}
	return l.signalled
}

var sharedSpace = netip.MustParsePrefix("100.64.0.0/10") // RFC 6598

func isPrivate(a netip.Addr) bool { return a.IsPrivate() || sharedSpace.Contains(a) }
