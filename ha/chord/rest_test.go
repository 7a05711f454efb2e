package chord_test

import (
	"slices"
	"testing"
	"time"

	"bellwether/ha/chord"
	"bellwether/ha/chord/sim"
)

const minuteTicks = int(time.Minute / chord.TickInterval)

// sentInAMinute counts the messages of some peers by type.
func sentInAMinute(w *sim.Network, peers ...*sim.Peer) map[chord.Type]int {
	sent := map[chord.Type]int{}
	for _, p := range peers {
		p.Tamper = func(m *chord.Message) { sent[m.Type]++ }
		defer func() { p.Tamper = nil }()
	}
	w.Run(minuteTicks)
	return sent
}

func rest(t *testing.T, w *sim.Network) {
	t.Helper()
	w.Run(2 * minuteTicks)
	if i := slices.IndexFunc(w.Live(), func(p *sim.Peer) bool { return !p.Resting() }); i >= 0 {
		t.Fatalf("%s does not rest", w.Live()[i].Name)
	}
}

func TestARingAtRestMakesOneRoundAMinuteAndKeepsItsReplicas(t *testing.T) {
	const peers, vnodes = 5, 16
	w := ring(t, peers, vnodes, 8, 1)
	putKept(t, w, chord.Record{Name: "password", Value: []byte("old")})
	rest(t, w)
	for range 5 {
		sent := sentInAMinute(w, w.Live()...)
		if sent[chord.MsgQuery] > 2*peers*vnodes || sent[chord.MsgSync] != chord.Replicas*peers*vnodes || sent[chord.MsgHandOver] > 0 {
			t.Fatalf("sent by type: %v", sent)
		}
	}
	if got := copies(w); got != 3*keptKeys {
		t.Errorf("%d copies, want %d", got, 3*keptKeys)
	}
}

//test:long -run ^rest,_seed_0$
func TestInvariantsHoldWhenChurnFollowsRest(t *testing.T) {
	seeds(t, "rest", 10, func(t *testing.T, seed uint64) {
		w := ring(t, 6, 4, 8, seed)
		w.Watch(func(err error) { must(t, err) })
		for range 10 {
			rest(t, w)
			w.Churn(600, 8)
			settle(t, w)
		}
	})
}

func TestAKeeperAtRestComparesTotalsAndStillFindsALostChange(t *testing.T) {
	w := ring(t, 4, 8, 8, 1)
	keeper := w.AddOrdinary(w.Live()[0])
	w.Drain()
	putKept(t, w, chord.Keeper(keeper.Name, time.Hour))
	rest(t, w)
	if sent := sentInAMinute(w, keeper); sent[chord.MsgLookup] > 0 || sent[chord.MsgAskTotal] != 2*4 || sent[chord.MsgAttach] != 2 {
		t.Errorf("sent by type: %v", sent)
	}
	for _, c := range []struct {
		name string
		lost []chord.Type
	}{{"new", []chord.Type{chord.MsgCopy}}, {"without an answer to the totals", []chord.Type{chord.MsgCopy, chord.MsgTotal}}} {
		lose := func(types []chord.Type) {
			for _, p := range w.Live() {
				p.Tamper = func(m *chord.Message) {
					if slices.Contains(types, m.Type) {
						m.Type = chord.MsgAlive
					}
				}
			}
		}
		lose(c.lost)
		putKept(t, w, chord.Record{Name: "password", Value: []byte(c.name)})
		lose(c.lost[1:])
		w.Run(chord.RepublishTicks + 3*chord.RoundTicks)
		keeps(t, w, keeper, "password="+c.name)
	}
}

func TestAnOrdinaryNodeAtRestHearsOfAJoinWithinARound(t *testing.T) {
	w := ring(t, 3, 8, 8, 1)
	ordinary := w.AddOrdinary(w.Live()[0])
	rest(t, w)
	joined := w.Add(w.Live()[0])
	w.Run(2 * chord.RoundTicks)
	if !slices.Contains(ordinary.Peers(), joined.Name) {
		t.Errorf("it knows %v", ordinary.Peers())
	}
}

func TestAnAttachmentThatDoesNotLastIsRenewedInEachRound(t *testing.T) {
	w := ring(t, 1, 8, 8, 1)
	w.Live()[0].Tamper = func(m *chord.Message) { m.Lasting = false }
	ordinary := w.AddOrdinary(w.Live()[0])
	w.Drain()
	if sent := sentInAMinute(w, ordinary); sent[chord.MsgAttach] != minuteTicks/chord.RoundTicks {
		t.Errorf("sent by type: %v", sent)
	}
}
