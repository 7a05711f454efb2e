package chord_test

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"bellwether/ha/chord"
	"bellwether/ha/chord/sim"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func settle(t *testing.T, w *sim.Network) {
	t.Helper()
	_, err := w.Settle(40)
	must(t, err)
}

// ring returns an ideal ring.
func ring(t *testing.T, peers, vnodes, r int, seed uint64) *sim.Network {
	t.Helper()
	w := sim.New(chord.Config{VirtualNodes: vnodes, Successors: r}, seed)
	w.Grow(peers)
	settle(t, w)
	return w
}

var times = flag.Int("times", 1, "multiplies the number of seeds")

// seeds runs a test for each of so many seeds.
func seeds(t *testing.T, name string, n int, test func(t *testing.T, seed uint64)) {
	for seed := range uint64(n * *times) {
		if !t.Run(fmt.Sprintf("%s, seed %d", name, seed), func(t *testing.T) { test(t, seed) }) {
			break
		}
	}
}

//test:long -run ^\{start:3_vnodes:1_r:2_seeds:10\},_seed_0$
func TestInvariantsHoldUnderChurn(t *testing.T) {
	for _, c := range []struct{ start, vnodes, r, seeds int }{{3, 1, 2, 10}, {4, 1, 3, 10}, {5, 1, 4, 10}, {1, 1, 3, 10}, {1, 4, 3, 5}} {
		seeds(t, fmt.Sprintf("%+v", c), c.seeds, func(t *testing.T, seed uint64) {
			w := ring(t, c.start, c.vnodes, c.r, seed)
			w.Watch(func(err error) { must(t, err) })
			w.Churn(10_000, 16)
			settle(t, w)
			for i := range 50 {
				key := chord.Hash(fmt.Sprint(i))
				if r := w.Lookup(w.Any(), key); r.Owner != w.Owner(key) {
					t.Fatalf("got %+v, want %v", r, w.Owner(key))
				}
			}
		})
	}
}

//test:long -run ^\{peers:2_vnodes:1_r:2_sides:2_seeds:5\},_seed_0$
func TestSplitRingsMerge(t *testing.T) {
	for _, c := range []struct{ peers, vnodes, r, sides, seeds int }{{2, 1, 2, 2, 5}, {12, 1, 3, 2, 20}, {40, 1, 4, 3, 10}, {5, 64, 8, 2, 2}, {12, 8, 4, 3, 5}} {
		seeds(t, fmt.Sprintf("%+v", c), c.seeds, func(t *testing.T, seed uint64) {
			w := ring(t, c.peers, c.vnodes, c.r, seed)
			for i, p := range w.Live() {
				p.Side = i % c.sides
			}
			w.Run(10 * chord.RoundTicks)
			for _, p := range w.Live() {
				if r := w.Lookup(p, chord.Hash(string(p.Name))); r.Err != nil || w.Peer(r.Owner.Peer).Side != p.Side {
					t.Fatalf("in the partition %s finds %+v", p.Name, r)
				}
			}
			for _, p := range w.Live() {
				p.Side = 0
			}
			settle(t, w)
		})
	}
}

// Bad input (P2P ring): a successor that answers with a malformed list, or not at all, is
// reported, and the ring is ideal again with all records when it stops.
func TestASuccessorThatAnswersNonsenseIsSurvived(t *testing.T) {
	for want, tamper := range map[string]func(*chord.Message){
		"malformed list": func(m *chord.Message) {
			m.Node, m.List = chord.NewVNode("nowhere:1", 0), []chord.VNode{chord.NewVNode("nowhere:2", 0), m.Src, {}}
		},
		"does not answer": func(m *chord.Message) { m.Seq = 0 },
	} {
		t.Run(want, func(t *testing.T) {
			w := ring(t, 4, 4, 8, 1)
			put(t, w, "desk", "1", 0)
			faulty := w.Live()[0]
			faulty.Tamper = func(m *chord.Message) {
				if m.Type == chord.MsgState {
					tamper(m)
				}
			}
			w.Run(chord.RepublishTicks + 2*chord.RoundTicks)
			has(t, w, "desk=1")
			var faults []chord.Fault
			for _, p := range w.Live() {
				faults = append(faults, p.Faults...)
			}
			if !slices.ContainsFunc(faults, func(f chord.Fault) bool { return f.Peer == faulty.Name && strings.Contains(f.Cause, want) }) {
				t.Errorf("the faults are %v", faults)
			}
			faulty.Tamper = nil
			settle(t, w)
			if has(t, w, "desk=1"); len(w.Live()[1].DownPeers()) > 0 {
				t.Errorf("%v count as down", w.Live()[1].DownPeers())
			}
		})
	}
}
