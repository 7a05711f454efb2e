package monitor

import (
	"context"
	"net/netip"
	"time"
)

// Addresses that only a default route leads to (RFC 5737, RFC 3849). Nothing is sent there.
var (
	anywhere4 = netip.MustParseAddrPort("203.0.113.254:9")
	anywhere6 = netip.MustParseAddrPort("[2001:db8:ffff::1]:9")
)

// gateway is a node's default route in one address family. The other nodes' probes need none,
// but phones in other networks do.
type gateway struct {
	had, has bool
	read     time.Time
}

// lostGateway reports whether the node has had a default route for a link, and has none now.
func (mon *Monitor) lostGateway(ctx context.Context, l *serviceLink) bool {
	g, anywhere := &l.gateway, anywhere6
	if l.addr.Is4() {
		anywhere = anywhere4
	}
	if time.Since(g.read) >= linkEvery {
		_, g.has = sourceFor(ctx, mon.cfg.Machine, anywhere)
		g.had, g.read = g.had || g.has, time.Now()
	}
	return g.had && !g.has
}
