//go:build soak

package smoke

import (
	"fmt"
	"slices"
	"testing"

	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/watcher"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestNoBusyLampFreezesWhenANodeIsRemoved(t *testing.T) {
	host := loopback.Network()
	c := start(t, host, "p1 i1 s1", "p2 i2 s2", "p3 i3 s3")
	n1 := c.Node("n1")
	for _, user := range []string{"alice", "bob"} {
		operate(t, n1, "subscriber add "+user+" --password-stdin")
	}
	var lamps []*watcher.Phone
	for i, proxy := range []string{"n1", "n1", "n1", "n3"} { // users are placed in turn
		user := fmt.Sprint("watcher", i)
		operate(t, n1, "subscriber add "+user+" --password-stdin")
		lamp := watcher.Start(t, user, domain, host(110+i), c.Node(proxy).P())
		must(t, lamp.Subscribe("dialog", aor("bob")))
		lamp.Shows("terminated")
		lamps = append(lamps, lamp)
	}
	staying, cutOff := lamps[:3], lamps[3]
	e2e.Settle(t, c.Nodes...)
	operate(t, n1, "node remove n3 --force --yes --no-wait")
	eventually.True(t, soak.HangTimeout, "n3 is removed", func() bool {
		workers, err := n1.Admin.Workers(t.Context())
		must(t, err)
		if slices.ContainsFunc(workers, func(w api.Worker) bool { return w.Node == "n3" && w.Users > 0 }) {
			for _, lamp := range lamps {
				lamp.Register()
			}
		}
		return !slices.ContainsFunc(workers, func(w api.Worker) bool { return w.Node == "n3" })
	})
	if cutOff.Deactivations() == 0 || !slices.ContainsFunc(staying, func(p *watcher.Phone) bool { return p.Deactivations() > 0 }) {
		t.Error("the phone at the address of n3, or the user of its workers, was not told to subscribe again")
	}
	register(t, "bob", host(102), n1.P())
	defer call(t, register(t, "alice", host(101), n1.P()), "bob")()
	for _, lamp := range staying {
		lamp.Shows("confirmed")
	}
}
