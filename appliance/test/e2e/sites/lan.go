package sites

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e/netns"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// NewHost makes a namespace in the PN's subnet, and returns the PN's address there. The router does
// no hairpinning.
func (s *Site) NewHost(t testing.TB, host int) (netns.Namespace, netip.Addr) {
	t.Helper()
	return s.nat.NewHost(t, host), s.nat.Private.Addr(1)
}

// Machine is NewHost for the PN's own namespace.
func (s *Site) Machine() (netns.Namespace, netip.Addr) { return s.machine, s.nat.Private.Addr(1) }

// RandomisePorts has the router masquerade each new flow with a random port.
func (s *Site) RandomisePorts(t testing.TB) {
	t.Helper()
	s.nat.Router.Run(t, "nft insert rule ip nat post oifname eth0 masquerade fully-random")
}

// JoinOutwards adds an ordinary node whose router forwards no port. It is not among the Sites.
func (r *Ring) JoinOutwards(t testing.TB, flags ...string) *Site {
	t.Helper()
	s := r.newSite(t)
	s.Public, s.Flags = s.nat.Public, slices.Concat(s.Flags, []string{"--ordinary"}, flags)
	must(t, s.Join(t.Context(), r.Sites[0].PN))
	return s
}

// AwaitForwarded waits until a third PN forwards between two.
func AwaitForwarded(t testing.TB, a, b *Site) {
	t.Helper()
	is := func(s *Site, pn string) bool { return strings.HasPrefix(pn, s.String()+":") }
	eventually.True(t, soak.HangTimeout, "a PN forwards between the two", func() bool {
		l, _ := a.Ring(t.Context()) // without it there is no cut
		return slices.ContainsFunc(l.Cuts, func(c api.RingCut) bool {
			return c.Via != "" && (is(a, c.One) && is(b, c.Other) || is(b, c.One) && is(a, c.Other))
		})
	})
}

// Separate drops all packets between two sites, until the test ends.
func Separate(t testing.TB, a, b *Site) {
	t.Helper()
	a.nat.Block(t, "ip daddr "+b.String())
	b.nat.Block(t, "ip daddr "+a.String())
}
