package chord_test

import (
	"fmt"
	"slices"
	"testing"

	"bellwether/ha/chord"
	"bellwether/ha/chord/sim"
)

func TestOrdinaryNodesSpreadAndCarryTheirLookupsOver(t *testing.T) {
	seeds(t, "two of five die", 5, func(t *testing.T, seed uint64) {
		w := ring(t, 5, 8, 8, seed)
		for range 100 {
			w.AddOrdinary(w.Live()[0])
		}
		w.Run(2 * chord.RoundTicks)
		total := 0
		for _, p := range w.Live() {
			if total += len(p.Attached()); len(p.Attached()) < 5 {
				t.Errorf("%s has %d of 100 ordinary nodes", p.Name, len(p.Attached()))
			}
		}
		if total != 100 {
			t.Errorf("there are %d attachments", total)
		}
		var lookups []uint64
		for i, p := range w.Ordinary() {
			lookups = append(lookups, p.Lookup(w.Now(p), chord.Hash(key(i))))
			w.Flush(p)
		}
		w.Kill(w.Live()[0], w.Live()[1])
		for i, p := range w.Ordinary() {
			if r := w.Await(p, lookups[i]); r.Owner != w.Owner(chord.Hash(key(i))) || len(r.Path) == 0 {
				t.Fatalf("%s finds %+v", p.Name, r)
			}
		}
	})
}

func TestInvariantsHoldWhileOrdinaryNodesComeGoAndArePromoted(t *testing.T) {
	seeds(t, "four virtual nodes", 5, func(t *testing.T, seed uint64) {
		w := ring(t, 3, 4, 3, seed)
		put(t, w, "desk", "1", 0)
		w.Watch(func(err error) { must(t, err) })
		for range 10_000 {
			switch dice, all := w.Rand.IntN(100), w.Ordinary(); {
			case dice < 3 || len(all) == 0:
				w.AddOrdinary(w.Live()[0])
			case dice < 5:
				w.Kill(all[w.Rand.IntN(len(all))])
			case dice == 5:
				all[0].Leave()
			case dice == 6 && len(w.Live()) < 10 && w.Live()[len(w.Live())-1].Joined() && len(all) > 1 && all[1].Super() != "":
				w.Promote(all[1])
			case dice < 12:
				p := all[w.Rand.IntN(len(all))]
				p.Lookup(w.Now(p), chord.Hash(key(dice)))
				w.Flush(p)
			case !w.Step():
				w.Tick()
			}
		}
		settle(t, w)
		has(t, w, "desk=1")
		for _, p := range w.Live() {
			if down := p.DownPeers(); len(down) > 0 || len(w.Live()) != 10 {
				t.Fatalf("%s, one of %d, takes %v for down", p.Name, len(w.Live()), down)
			}
		}
	})
}

func TestASuperNodeThatIsBackAsAnOrdinaryOneIsNotWaitedFor(t *testing.T) {
	w := ring(t, 4, 16, 8, 1)
	put(t, w, "desk", "1", 0)
	former := w.Live()[0]
	w.Kill(former)
	p := w.StartOrdinary(former.Name, w.Any())
	settle(t, w)
	has(t, w, "desk=1")
	w.Kill(p)
	w.Run(chord.RepublishTicks)
	if _, kept := p.Keys(); kept > 0 || len(w.Any().DownPeers()) > 0 {
		t.Errorf("it keeps %d keys, and %v count as down", kept, w.Any().DownPeers())
	}
}

func mostUsers(w *sim.Network) (most int) {
	for _, p := range w.Live() {
		owned, _ := p.Users(w.Now(p))
		most = max(most, owned)
	}
	return most
}

//test:long -run ^all_super_nodes_overloaded,_seed_0$
func TestOverloadPromotesOneNodeAtATimeUntilItEnds(t *testing.T) {
	const limit = 55
	seeds(t, "all super nodes overloaded", 2, func(t *testing.T, seed uint64) {
		w := sim.New(chord.Config{VirtualNodes: 16, Successors: 8, PromoteAbove: limit}, seed)
		w.Grow(2)
		for range 20 {
			w.AddOrdinary(w.Live()[0])
		}
		put(t, w, "password", "x", 0)
		last := 0
		for tick := range 10 * chord.RepublishTicks {
			supers, most := len(w.Live()), mostUsers(w)
			if w.Run(1); len(w.Live()) == supers {
				continue
			}
			if len(w.Live()) > supers+1 || tick-last < chord.RepublishTicks || most <= limit {
				t.Fatalf("%d are promoted %d ticks after the last, at %d users", len(w.Live())-supers, tick-last, most)
			}
			last = tick
		}
		if has(t, w, "password=x"); mostUsers(w) > limit {
			t.Errorf("one of %d super nodes owns %d users", len(w.Live()), mostUsers(w))
		}
	})
}

func TestAnOrdinaryNodeOfAnotherSuperNodeIsPromoted(t *testing.T) {
	w := sim.New(chord.Config{VirtualNodes: 1, Successors: 3, PromoteAbove: 1}, 1)
	w.Grow(20)
	p := w.AddOrdinary(w.Any())
	w.Run(10 * chord.RoundTicks)
	i := slices.IndexFunc(w.Live(), func(q *sim.Peer) bool { return !slices.Contains(p.Peers(), q.Name) })
	for k, stored := 0, 0; stored < 2; k++ {
		if w.Owner(chord.Hash(key(k))).Peer == w.Live()[i].Name {
			must(t, w.Put(key(k), chord.Record{Value: []byte("x")}))
			stored++
		}
	}
	if w.Run(2 * chord.RepublishTicks); !p.Joined() {
		t.Error("the ordinary node is not promoted")
	}
}

func TestAnOrdinaryNodeThatFlapsIsNotPromoted(t *testing.T) {
	for _, c := range []struct {
		seconds int
		restart bool
	}{{5, false}, {5, true}, {60, false}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			w := sim.New(chord.Config{VirtualNodes: 4, Successors: 8, PromoteAbove: 10}, 1)
			super := w.Add(nil)
			p := w.AddOrdinary(super)
			w.Run(chord.RoundTicks)
			put(t, w, "password", "x", 0)
			for i := range 600 / c.seconds {
				if c.restart {
					w.Kill(p)
					p = w.StartOrdinary(p.Name, super)
				} else {
					p.Side = 1 - i%2
				}
				if w.Run(4 * c.seconds); !p.Ordinary() {
					t.Fatalf("it is promoted in period %d", i)
				}
			}
			if w.Run(11 * chord.RepublishTicks); p.Ordinary() {
				t.Error("it is not promoted after five quiet minutes")
			}
		})
	}
}
