package chord_test

import (
	"slices"
	"testing"
	"time"

	"bellwether/ha/chord"
	"bellwether/ha/chord/sim"
)

const keptKeys = 20

// keepers runs a test for a super node and for an ordinary node that keep some keys of a ring.
func keepers(t *testing.T, run func(t *testing.T, w *sim.Network, keeper *sim.Peer)) {
	for _, tier := range []string{"a super node", "an ordinary node"} {
		t.Run(tier, func(t *testing.T) {
			w := ring(t, 6, 8, 3, 1)
			keeper := w.Live()[0]
			if tier == "an ordinary node" {
				keeper = w.AddOrdinary(keeper)
				w.Drain()
			}
			putKept(t, w, chord.Record{Name: "password", Value: []byte("old")})
			putKept(t, w, chord.Keeper(keeper.Name, time.Hour))
			run(t, w, keeper)
		})
	}
}

func putKept(t *testing.T, w *sim.Network, r chord.Record) {
	t.Helper()
	for i := range keptKeys {
		must(t, w.Put(key(i), r))
	}
	w.Drain()
}

func withoutKeepers(records []chord.Record) string {
	return show(slices.DeleteFunc(records, func(r chord.Record) bool { return chord.IsKeeper(r.Name) }))
}

func keeps(t *testing.T, w *sim.Network, p *sim.Peer, want string) {
	t.Helper()
	for i := range keptKeys {
		if c := p.Copy(w.Now(p), key(i)); !c.Kept || withoutKeepers(c.Records) != want {
			t.Fatalf("the copy of %s has %q (kept: %v), want %q", key(i), withoutKeepers(c.Records), c.Kept, want)
		}
	}
}

func TestAKeeperGetsEachChangeAtOnce(t *testing.T) {
	keepers(t, func(t *testing.T, w *sim.Network, keeper *sim.Peer) {
		keeps(t, w, keeper, "password=old")
		w.Run(5 * chord.RepublishTicks) // in which other copies are handed over
		if got := copies(w); got != 3*keptKeys {
			t.Errorf("%d keys count as owned or replicated, want %d", got, 3*keptKeys)
		}
		w.Kill(w.Live()[1], w.Live()[2]) // the next owners know the keeper
		w.Run(2 * chord.RoundTicks)
		putKept(t, w, chord.Record{Name: "password", Value: []byte("new")})
		keeps(t, w, keeper, "password=new")

		putKept(t, w, chord.Record{Name: chord.Keeper(keeper.Name, 0).Name})
		if kept := keeper.Kept(w.Now(keeper)); len(kept) > 0 {
			t.Errorf("a former keeper keeps %v", kept)
		}
	})
}

// TestACutOffKeeperMergesWhateverItsClockSays: a change wins over the version that it has replaced,
// also from a clock that is an hour behind.
func TestACutOffKeeperMergesWhateverItsClockSays(t *testing.T) {
	for _, skew := range []time.Duration{-time.Hour / 2, time.Hour / 2} {
		keepers(t, func(t *testing.T, w *sim.Network, keeper *sim.Peer) {
			for _, p := range w.Live() {
				p.Skew = -skew
			}
			keeper.Skew = skew
			putKept(t, w, chord.Keeper(keeper.Name, 24*time.Hour))
			putKept(t, w, chord.Record{Name: "desk", Value: []byte("old"), TTL: 2 * time.Hour})
			keeper.Side = 1
			w.Run(3 * chord.RoundTicks)
			for i := range keptKeys {
				must(t, keeper.PutCopy(w.Now(keeper), key(i), chord.Record{Name: "desk", Value: []byte("new"), TTL: 2 * time.Hour}))
				w.Flush(keeper)
				other := w.Live()[1]
				owner := w.Peer(w.Lookup(other, chord.Hash(key(i))).Owner.Peer)
				_, err := owner.Put(w.Now(owner), key(i), chord.Record{Name: "password"})
				must(t, err)
				w.Flush(owner)
			}
			w.Drain()
			keeps(t, w, keeper, "desk=new password=old")

			keeper.Side = 0
			w.Run(5 * chord.RoundTicks)
			keeps(t, w, keeper, "desk=new")
			for i := range keptKeys {
				if records, err := w.Get(key(i)); err != nil || withoutKeepers(records) != "desk=new" {
					t.Fatalf("%s has %q, %v", key(i), withoutKeepers(records), err)
				}
			}
		})
	}
}
