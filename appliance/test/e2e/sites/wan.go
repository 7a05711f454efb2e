package sites

import (
	"net/netip"
	"testing"
	"time"
)

// Impair gives a site's line to the public LAN a delay, and a loss of every nth packet, each way.
func (r *Ring) Impair(t testing.TB, s *Site, delay time.Duration, nth int) {
	t.Helper()
	r.lan.Impair(t, int(s.nat.Public.As4()[3]), delay, nth)
}

// CutOff has a site's router drop what the site sends, except to some addresses.
func (s *Site) CutOff(t testing.TB, except netip.Prefix) (heal func()) {
	t.Helper()
	return s.nat.Block(t, "ip daddr != "+except.String())
}
