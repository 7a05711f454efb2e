package stream

import (
	"net/netip"
	"strings"
	"testing"
	"time"
)

func TestPeer(t *testing.T) {
	const nowhere, nat = "invalid AddrPort", "198.51.100.1"
	// A source with a leading ! is refused.
	for name, tt := range map[string]struct{ named, signalling, sources, want string }{
		"another port serves until the exact one is seen": {nat + ":4000", nat, "!203.0.113.9:4000 198.51.100.1:5000 !198.51.100.1:6000 198.51.100.1:4000 !198.51.100.1:5000", nat + ":4000"},
		"a private address yields only to its NAT":        {"100.64.0.1:4000", nat, "!203.0.113.9:7000 198.51.100.1:7000", nat + ":7000"},
		"a private address from outside gets nothing":     {"10.0.0.1:4000", nat, "", nowhere},
		"until a phone sends from there":                  {"10.0.0.1:4000", nat, "198.51.100.1:7000 10.0.0.1:4000 !198.51.100.1:7000", "10.0.0.1:4000"},
		"a system port is no peer":                        {nat + ":53", nat, "!198.51.100.1:53 !198.51.100.1:123", nowhere},
		"another host cannot name this machine":           {"192.0.2.1:7400", nat, "", nowhere},
		"a PBX on this machine can":                       {"192.0.2.1:4000", "192.0.2.1", "", "192.0.2.1:4000"},
	} {
		p, now := Peer{Destinations: Destinations{Own: netip.MustParseAddr("192.0.2.1")}}, time.Now()
		p.Signal(netip.MustParseAddrPort(tt.named), netip.MustParseAddr(tt.signalling), true, now)
		for source := range strings.FieldsSeq(tt.sources) {
			if from, refused := strings.CutPrefix(source, "!"); p.Accept(netip.MustParseAddrPort(from), 1, false, now) == refused {
				t.Errorf("%s: want %s", name, source)
			}
		}
		if got := p.Destination().String(); got != tt.want {
			t.Errorf("%s: media goes to %s, want %s", name, got, tt.want)
		}
	}
}

func TestADetachedPeerDoesNotReturn(t *testing.T) {
	var p Peer
	first, second, now := netip.MustParseAddrPort("192.0.2.9:4000"), netip.MustParseAddrPort("192.0.2.9:4002"), time.Now()
	p.Signal(first, first.Addr(), true, now)
	for _, next := range []netip.AddrPort{{}, second} {
		p.Signal(next, first.Addr(), true, now)
		if p.Accept(first, 1, false, now.Add(time.Minute)) || p.Destination() != next {
			t.Errorf("media goes to %v, want %v", p.Destination(), next)
		}
	}
}
