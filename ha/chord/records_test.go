package chord_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/ha/chord"
	"bellwether/ha/chord/sim"
)

const keys = 200

func key(i int) string { return fmt.Sprintf("sip:%d@example.org", i) }

func put(t *testing.T, w *sim.Network, name, value string, ttl time.Duration) {
	t.Helper()
	for i := range keys {
		must(t, w.Put(key(i), chord.Record{Name: name, Value: []byte(value), TTL: ttl}))
	}
}

func show(records []chord.Record) string {
	var all []string
	for _, r := range records {
		all = append(all, r.Name+"="+string(r.Value))
	}
	return strings.Join(all, " ")
}

// has checks the records of every key.
func has(t *testing.T, w *sim.Network, want string) {
	t.Helper()
	for i := range keys {
		if records, err := w.Get(key(i)); err != nil || show(records) != want {
			t.Fatalf("%s has %q, %v, want %q", key(i), show(records), err, want)
		}
	}
}

func copies(w *sim.Network) (n int) {
	for _, p := range w.Live() {
		owned, replicated := p.Keys()
		n += owned + replicated
	}
	return n
}

func TestAnyTwoOfFiveMayDieAtOnce(t *testing.T) {
	for a := range 5 {
		for b := range a {
			w := ring(t, 5, 64, 8, 1)
			put(t, w, "desk", "1", time.Hour)
			w.Kill(w.Live()[a], w.Live()[b])
			has(t, w, "desk=1")
			w.Run(chord.RoundTicks)
			w.Kill(w.Live()[0], w.Live()[1]) // the replicas have been replaced
			has(t, w, "desk=1")
		}
	}
}

func TestTwoMayDieBeforeANewPeerHasItsReplicas(t *testing.T) {
	seeds(t, "the founder and another", 4, func(t *testing.T, seed uint64) {
		w := ring(t, 4, 16, 8, seed)
		put(t, w, "desk", "1", time.Hour)
		w.Grow(5)
		w.Kill(w.Live()[0], w.Live()[1+seed%3])
		has(t, w, "desk=1")
	})
}

func TestAPutEndsOnlyWhenTheReplicasHaveTheRecord(t *testing.T) {
	seeds(t, "killed at the result", 10, func(t *testing.T, seed uint64) {
		w := ring(t, 5, 16, 8, seed)
		owner := w.Owner(chord.Hash(key(0)))
		p := w.Peer(owner.Peer)
		if seed%2 == 1 { // a replica is dead, and the owner does not know
			w.Kill(w.Peer(successor(p, owner)))
		}
		seq, err := p.Put(w.Now(p), key(0), chord.Record{Value: []byte("1")})
		must(t, err)
		for w.Flush(p); len(p.Results) == 0 && w.Step(); {
		}
		if r, ok := p.Results[seq]; !ok || r.Err != nil {
			t.Fatalf("got %+v", p.Results)
		}
		w.Kill(p, w.Peer(successor(p, owner)))
		if records, err := w.Get(key(0)); show(records) != "=1" {
			t.Fatalf("got %v, %v", records, err)
		}
	})
}

// successor returns the first other peer after one of p's virtual nodes.
func successor(p *sim.Peer, of chord.VNode) chord.Peer {
	for _, v := range p.VNodes() {
		for _, s := range v.Successors {
			if v.VNode == of && s.Peer != p.Name {
				return s.Peer
			}
		}
	}
	return ""
}

// Between any two messages of a join or a leave, a peer that serves a key must have its
// last acknowledged value.
//
//test:long -run ^1_virtual_nodes,_seed_0$
func TestReadsStayCurrentWhilePeersJoinAndLeave(t *testing.T) {
	for _, vnodes := range []int{1, 16} {
		seeds(t, fmt.Sprint(vnodes, " virtual nodes"), 10, func(t *testing.T, seed uint64) {
			w := ring(t, 3, vnodes, 8, seed)
			put(t, w, "n", "000000", 0)
			type write struct {
				peer  *sim.Peer
				seq   uint64
				value string
			}
			first := w.Live()
			acknowledged, pending := map[string]string{}, map[string]write{}
			for step := range 12_000 {
				if step%3000 == 0 {
					if step%6000 == 0 {
						w.Add(first[2])
						w.Add(first[2])
					} else {
						first[step/6000].Leave()
					}
				}
				if !w.Step() || step%500 == 0 {
					w.Tick()
				}
				k := key(w.Rand.IntN(keys))
				if last, ok := pending[k]; ok {
					if r, ended := last.peer.Results[last.seq]; ended {
						must(t, r.Err)
						acknowledged[k] = last.value
						delete(pending, k)
					}
				}
				for _, p := range w.Live() {
					records, err := p.Get(w.Now(p), k)
					if err != nil {
						continue
					}
					if got := show(records); got == "" || got < "n="+acknowledged[k] {
						t.Fatalf("step %d: %s has %q for %s, and %q was acknowledged", step, p.Name, got, k, acknowledged[k])
					}
					if _, busy := pending[k]; !busy && step%5 == 0 {
						value := fmt.Sprintf("%06d", step)
						seq, err := p.Put(w.Now(p), k, chord.Record{Name: "n", Value: []byte(value)})
						must(t, err)
						pending[k] = write{p, seq, value}
						w.Flush(p)
					}
				}
			}
			w.Run(chord.RoundTicks)
			if settle(t, w); len(w.Live()) != 5 || len(acknowledged) < keys/2 {
				t.Fatalf("%d peers are left, and %d keys were written", len(w.Live()), len(acknowledged))
			}
		})
	}
}

func TestTheLastPeersKeepEverythingThatTheOthersLeave(t *testing.T) {
	w := ring(t, 6, 16, 8, 1)
	put(t, w, "password", "x", 0)
	for len(w.Live()) > 1 {
		p := w.Live()[0]
		for p.Leave(); !p.Left(); {
			w.Run(1)
		}
	}
	has(t, w, "password=x")
	if down := w.Any().DownPeers(); len(down) > 0 {
		t.Errorf("%v count as down", down)
	}
}

func TestCopiesThatAreNoLongerNeededGo(t *testing.T) {
	w := ring(t, 3, 8, 8, 1)
	put(t, w, "password", "x", 0)
	w.Grow(8)
	w.Run(5 * chord.RepublishTicks)
	if has(t, w, "password=x"); copies(w) != 3*keys {
		t.Errorf("there are %d copies of %d keys", copies(w), keys)
	}
}

// A former replica gets no changes, so it must be gone before the next partition can make it the owner.
func TestASecondPartitionServesNoRecordThatWasReplacedBeforeIt(t *testing.T) {
	w := ring(t, 8, 16, 8, 1)
	put(t, w, "password", "old", 0)
	cut := func(first, second, rounds int) {
		w.Live()[0].Side, w.Live()[1].Side = first, second
		w.Run(rounds * chord.RoundTicks)
	}
	cut(1, 1, 3)
	cut(0, 0, 5)
	put(t, w, "password", "new", 0)
	cut(1, 0, 3)
	for i := range keys {
		for _, p := range w.Live() {
			if records, _ := p.Get(w.Now(p), key(i)); show(records) == "password=old" {
				t.Fatalf("%s has its old password", key(i))
			}
		}
	}
}

func TestBothSidesOfAPartitionKeepTheirWrites(t *testing.T) {
	for _, c := range []struct{ peers, vnodes, r, ticks int }{{5, 64, 8, 2 * chord.RoundTicks}, {30, 1, 3, 5 * chord.RepublishTicks}} {
		w := ring(t, c.peers, c.vnodes, c.r, 1)
		put(t, w, "old", "1", time.Hour)
		put(t, w, "kept", "1", 0)
		put(t, w, "old", "", 0)
		for i, p := range w.Live() {
			p.Side = min(i%5, 2) / 2
		}
		w.Run(10 * chord.RoundTicks)
		for side := range 2 {
			for i := range keys {
				p := w.Peer(w.Lookup(w.Live()[2*side], chord.Hash(key(i))).Owner.Peer)
				seq, err := p.Put(w.Now(p), key(i), chord.Record{Name: fmt.Sprint("side", side), Value: []byte("1")}, chord.Record{Name: "both", Value: fmt.Append(nil, 9-side)})
				must(t, errors.Join(err, w.Await(p, seq).Err))
			}
			w.Run(1)
		}
		for _, p := range w.Live() {
			p.Side = 0
		}
		w.Run(c.ticks)
		has(t, w, "both=8 kept=1 side0=1 side1=1")
	}
}

// Bad input (P2P ring): with clocks hours apart, the last write wins and records expire on time.
func TestClocksMayBeHoursApart(t *testing.T) {
	w := ring(t, 5, 16, 8, 1)
	for i, p := range w.Live() {
		p.Skew = time.Duration(-i) * time.Hour
	}
	put(t, w, "desk", "9", 20*time.Second)
	w.Kill(w.Live()[0], w.Live()[1])
	has(t, w, "desk=9")
	put(t, w, "desk", "2", 10*time.Second) // by owners whose clocks are behind
	w.Run(8 * 4)
	has(t, w, "desk=2")
	w.Run(3 * 4)
	has(t, w, "")
	if w.Run(2 * chord.RepublishTicks); copies(w) != 0 {
		t.Errorf("%d copies are left", copies(w))
	}
}

func TestAPeerThatWasCutOffBringsNoOldRecordBack(t *testing.T) {
	w := ring(t, 4, 16, 8, 1)
	put(t, w, "deleted", "1", 0)
	put(t, w, "shortened", "1", time.Hour)
	for round := range 4 { // it flaps
		away := w.Live()[0]
		away.Side = 1
		w.Run(2 * chord.RoundTicks)
		for i := range keys {
			p := w.Peer(w.Lookup(w.Live()[1], chord.Hash(key(i))).Owner.Peer)
			seq, err := p.Put(w.Now(p), key(i), chord.Record{Name: "deleted"}, chord.Record{Name: "shortened", Value: []byte("2"), TTL: time.Second},
				chord.Record{Name: "round", Value: fmt.Append(nil, round)})
			must(t, errors.Join(err, w.Await(p, seq).Err))
		}
		w.Run(chord.RoundTicks)
		away.Side = 0
		w.Run(2 * chord.RoundTicks)
		has(t, w, fmt.Sprint("round=", round))
	}
}

//test:long
func TestDeletionsDoNotFillAKey(t *testing.T) {
	w := ring(t, 3, 1, 8, 1)
	owner := w.Peer(w.Lookup(w.Any(), chord.Hash(key(0))).Owner.Peer)
	away := w.Live()[slices.IndexFunc(w.Live(), func(p *sim.Peer) bool { return p != owner })]
	write := func(name, value string) error {
		seq, err := owner.Put(w.Now(owner), key(0), chord.Record{Name: name, Value: []byte(value)})
		if err != nil {
			return err
		}
		return w.Await(owner, seq).Err
	}
	churn := func(from, to int) (err error) {
		for i := from; i < to && err == nil; i++ {
			name := fmt.Sprintf("message/%0200d", i)
			err = errors.Join(write(name, "1"), write(name, ""))
			w.Run(1)
		}
		return err
	}
	must(t, errors.Join(write("kept", "1"), write("deleted", "1")))
	w.Run(chord.RepublishTicks)
	must(t, churn(0, 2000))

	// While a peer is down, the key fills up rather than forget what that peer has missed.
	away.Side = 1
	w.Run(2 * chord.RoundTicks)
	must(t, write("deleted", ""))
	if err := churn(2000, 4000); !errors.Is(err, chord.ErrTooLarge) {
		t.Errorf("without a peer: %v", err)
	}
	away.Side = 0
	w.Run(2 * chord.RepublishTicks)
	must(t, churn(4000, 5000))
	if records, err := w.Get(key(0)); err != nil || show(records) != "kept=1" {
		t.Errorf("the key has %q, %v", show(records), err)
	}
}

//test:long
func TestExpendableDeletionsDoNotFillAKeyWhileAPeerIsDown(t *testing.T) {
	w := sim.New(chord.Config{VirtualNodes: 1, Successors: 8, Expendable: func(name string) bool { return name != "deleted" }}, 1)
	w.Grow(3)
	settle(t, w)
	owner := w.Peer(w.Lookup(w.Any(), chord.Hash(key(0))).Owner.Peer)
	away := w.Live()[slices.IndexFunc(w.Live(), func(p *sim.Peer) bool { return p != owner })]
	write := func(name, value string, ttl time.Duration) {
		t.Helper()
		seq, err := owner.Put(w.Now(owner), key(0), chord.Record{Name: name, Value: []byte(value), TTL: ttl})
		must(t, err)
		must(t, w.Await(owner, seq).Err)
	}
	write("kept", "1", 0)
	write("deleted", "1", 0)
	w.Run(chord.RepublishTicks)
	away.Side = 1
	w.Run(2 * chord.RoundTicks)
	write("deleted", "", 0)
	for i := range 1500 {
		name := fmt.Sprintf("message/%0200d", i)
		write(name, "1", time.Hour)
		write(name, "", 0)
		w.Run(1)
	}
	away.Side = 0
	w.Run(2 * chord.RepublishTicks)
	if records, err := w.Get(key(0)); err != nil || show(records) != "kept=1" {
		t.Errorf("the key has %q, %v", show(records), err)
	}
}

// Once its successor has stopped serving its keys, a peer that is back must have what was written.
//
//test:long -run ^one_virtual_node,_seed_0$
func TestAPeerThatComesBackServesNothingStale(t *testing.T) {
	seeds(t, "one virtual node", 10, func(t *testing.T, seed uint64) {
		w := ring(t, 4, 1, 8, seed)
		away, other := w.Live()[0], w.Live()[1]
		away.Side = 1
		w.Run(2 * chord.RoundTicks)
		for i := range keys {
			p := w.Peer(w.Lookup(other, chord.Hash(key(i))).Owner.Peer)
			seq, err := p.Put(w.Now(p), key(i), chord.Record{Value: []byte("1")})
			must(t, errors.Join(err, w.Await(p, seq).Err))
		}
		away.Side = 0
		self := away.VNodes()[0].VNode
		successor := w.Peer(w.Owner(self.ID.Plus(0)).Peer)
		for range 500 {
			if !w.Step() {
				w.Tick()
			}
			for i := 0; i < keys && successor.VNodes()[0].Predecessor == self; i++ {
				if records, err := away.Get(w.Now(away), key(i)); err == nil && w.Owner(chord.Hash(key(i))) == self && len(records) == 0 {
					t.Fatalf("it serves %s without its record", key(i))
				}
			}
		}
		settle(t, w)
		has(t, w, "=1")
	})
}

func TestTwoMayDieRightAfterAKeysOwnerHasLeft(t *testing.T) {
	w := ring(t, 5, 1, 8, 1)
	must(t, w.Put(key(0), chord.Record{Value: []byte("1")}))
	owner := w.Peer(w.Owner(chord.Hash(key(0))).Peer)
	for owner.Leave(); !owner.Left(); w.Tick() {
		w.Drain()
	}
	next := owner.VNodes()[0].Successors
	w.Kill(w.Peer(next[0].Peer), w.Peer(next[1].Peer))
	if records, err := w.Get(key(0)); show(records) != "=1" {
		t.Fatalf("got %v, %v", records, err)
	}
}

func TestAPeerRestartsBeforeAnybodyHasNoticed(t *testing.T) {
	seeds(t, "each in turn", 3, func(t *testing.T, seed uint64) {
		w := ring(t, 5, 16, 8, seed)
		put(t, w, "desk", "1", time.Hour)
		for _, p := range w.Live() {
			w.Kill(p)
			w.Start(p.Name, w.Any())
			has(t, w, "desk=1")
			w.Run(chord.RepublishTicks)
			must(t, w.Ideal())
		}
	})
}

// Large records are offered and fetched, where small ones are sent.
func TestLargeRecordsFollowTheRing(t *testing.T) {
	seeds(t, "joins, deaths and leaves", 3, func(t *testing.T, seed uint64) {
		w := ring(t, 2, 4, 8, seed)
		value := strings.Repeat("x", 5000)
		put(t, w, "audio", value, 0)
		put(t, w, "deleted", value, 0)
		w.Grow(7)
		put(t, w, "deleted", "", 0)
		w.Run(6 * chord.RepublishTicks)
		if copies(w) != 3*keys {
			t.Errorf("there are %d copies of %d keys", copies(w), keys)
		}
		w.Kill(w.Live()[0], w.Live()[1])
		w.Run(3 * chord.RoundTicks)
		w.Kill(w.Live()[0], w.Live()[1])
		for len(w.Live()) > 1 {
			p := w.Live()[0]
			for p.Leave(); !p.Left(); {
				w.Run(1)
			}
		}
		has(t, w, "audio="+value)
	})
}

func TestAPeerThatAcknowledgesNothingIsSentLittle(t *testing.T) {
	w := ring(t, 1, 4, 8, 1)
	put(t, w, "password", strings.Repeat("x", 4000), 0)
	first, sent := w.Live()[0], 0
	first.Tamper = func(m *chord.Message) { sent += len(m.Records) }
	p := w.Add(first)
	p.Tamper = func(m *chord.Message) {
		if m.Type == chord.MsgStored {
			m.Seq = 0
		}
	}
	if w.Run(3 * chord.RoundTicks); sent == 0 || sent > 4 {
		t.Errorf("%d of %d records were sent", sent, keys)
	}
	p.Tamper = nil
	settle(t, w)
	has(t, w, "password="+strings.Repeat("x", 4000))
}
