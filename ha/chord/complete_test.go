package chord_test

import (
	"fmt"
	"slices"
	"testing"

	"bellwether/ha/chord"
	"bellwether/ha/chord/sim"
)

// While a split heals, a peer that serves a key without its records must not call itself
// complete: a PN would refuse the right password for good.
//
//test:long -run ^\{peers:5_cutOff:1_vnodes:64_r:8_messagesPerTick:2000\},_seed_0$
func TestAPeerIsCompleteOnlyWithTheRecords(t *testing.T) {
	for _, c := range []struct{ peers, cutOff, vnodes, r, messagesPerTick int }{
		{5, 1, 64, 8, 2000}, {5, 1, 8, 8, 150}, {5, 2, 8, 8, 150}, {6, 3, 8, 8, 200}, {12, 1, 8, 4, 400}, {12, 6, 8, 4, 400},
	} {
		seeds(t, fmt.Sprintf("%+v", c), 2, func(t *testing.T, seed uint64) {
			w := ring(t, c.peers, c.vnodes, c.r, seed)
			put(t, w, "password", "x", 0)
			for _, p := range w.Live()[:c.cutOff] {
				p.Side = 1
			}
			if w.Run(4 * chord.RoundTicks); w.Live()[0].Complete() {
				t.Fatal("a peer that is cut off is complete")
			}
			for _, p := range w.Live() {
				p.Side = 0
			}
			for tick := 0; slices.ContainsFunc(w.Live(), func(p *sim.Peer) bool { return !p.Complete() }); tick++ {
				if tick > 2*chord.RepublishTicks {
					t.Fatal("a peer is incomplete a minute after the split has healed")
				}
				w.Tick()
				for step := 0; step < c.messagesPerTick && w.Step(); step++ {
					if step%(c.messagesPerTick/2) == 0 {
						completePeersHaveTheirKeys(t, w)
					}
				}
			}
			completePeersHaveTheirKeys(t, w)
			has(t, w, "password=x")
		})
	}
}

func completePeersHaveTheirKeys(t *testing.T, w *sim.Network) {
	t.Helper()
	for _, p := range w.Live() {
		if !p.Complete() {
			continue
		}
		for i := range keys {
			if records, err := p.Get(w.Now(p), key(i)); err == nil && len(records) == 0 {
				t.Fatalf("%s is complete, and serves %s without its records", p.Name, key(i))
			}
		}
	}
}
