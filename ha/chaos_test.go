package ha

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"
)

var (
	seeds = flag.Int("seeds", 8, "random sequences of faults to run")
	seed  = flag.Uint64("seed", 1, "the first of them")
)

// ledger knows what was asked of a group, and what was promised.
type ledger struct {
	version int              // of the newest change
	deletes map[string][]int // versions at which a key was deleted
	strict  map[string]int   // newest version that was promised
	any     map[string]int   // that included, volatile ones too
	failed  map[string]int   // answers that were not nil, by reason
}

func newLedger() *ledger {
	return &ledger{deletes: map[string][]int{}, strict: map[string]int{}, any: map[string]int{}, failed: map[string]int{}}
}

// change makes a random change at the server of a group and notes whether it
// was promised.
func (w *world) write(group uint32, l *ledger) {
	w.mu.Lock()
	n := w.nodes[w.state[group].serving]
	for _, other := range w.nodes {
		// One who does not know that it was replaced still takes changes.
		if other.deaf && other.r != nil && w.chance(0.5) && other.r.Ready(group) == nil {
			n = other
		}
	}
	r := n.r
	l.version++
	v, key, kind := l.version, fmt.Sprint(w.rng.IntN(40)), w.rng.IntN(10)
	if kind == 0 {
		l.deletes[key] = append(l.deletes[key], v)
	}
	w.mu.Unlock()
	if r == nil {
		return
	}
	done := func(err error) {
		w.mu.Lock()
		defer w.mu.Unlock()
		switch {
		case n.r != r: // it had been killed, so nobody heard the answer
		case err != nil:
			l.failed[err.Error()]++
		default:
			l.any[key] = max(l.any[key], v)
			if kind < 8 {
				l.strict[key] = max(l.strict[key], v)
			}
		}
	}
	switch value := []byte(strconv.Itoa(v)); {
	case kind == 0:
		r.Delete(group, key, done)
	case kind < 8:
		r.Put(group, key, value, time.Time{}, done)
	default:
		r.PutVolatile(group, key, value, time.Time{}, done)
	}
}

// verify compares what a process holds with what was promised.
func (w *world) verify(when string, r *Replicated, group uint32, l *ledger, volatile bool) {
	have := map[string]int{}
	r.Range(group, func(rec Record) bool {
		have[rec.Key], _ = strconv.Atoi(string(rec.Value))
		return true
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	promised := l.strict
	if volatile {
		promised = l.any
	}
	for key, v := range promised {
		got, ok := have[key]
		if ok && got >= v || !ok && slices.ContainsFunc(l.deletes[key], func(d int) bool { return d >= v }) {
			continue
		}
		w.t.Errorf("%s: group %d: key %s is at version %d (there: %v), promised was %d", when, group, key, got, ok, v)
	}
}

// Whatever fails, a record that was promised is where the group is served
// next: after any crash of one process, with a network that loses, repeats,
// reorders and is cut, also one way, with disks that lose what was not
// synced, and while the cluster state cannot be changed.
//
//test:long -run ^seed_1$
func TestPromisesOutliveEveryFault(t *testing.T) {
	for s := *seed; s < *seed+uint64(*seeds); s++ {
		t.Run(fmt.Sprintf("seed %d", s), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { ordeal(t, s) })
		})
		if t.Failed() {
			t.Fatalf("seed %d failed: go test ./ha -run TestPromisesOutliveEveryFault -seed %d -seeds 1", s, s)
		}
	}
}

func ordeal(t *testing.T, seed uint64) {
	names := []string{"a", "b"}
	if seed%2 == 0 {
		names = []string{"a", "b", "c"}
	}
	w := newWorld(t, seed, names...)
	w.compactAt = []int64{0, 3000}[seed/2%2]
	ledgers := map[uint32]*ledger{}
	var groups []uint32
	for i, name := range names {
		id := uint32(i + 1)
		w.state[id] = &pairing{epoch: 1, serving: name, standby: names[(i+1)%len(names)]}
		ledgers[id] = newLedger()
		groups = append(groups, id)
	}
	for _, name := range names {
		w.start(name)
	}
	write := func(d time.Duration) {
		for end := time.Now().Add(d); time.Now().Before(end); {
			for _, g := range groups {
				w.write(g, ledgers[g])
			}
			time.Sleep(w.delay(10 * time.Millisecond))
		}
	}
	plan := newSource(^seed) // the world draws in the order in which its goroutines run
	var done []string
	defer func() {
		if t.Failed() {
			t.Logf("seed %d: %v\nstate %v%s", seed, done, w.state, w.statuses())
		}
	}()
	defer w.close()
	healthy := true
	for range 12 {
		if healthy && plan.chance(0.5) {
			w.awaitSync(groups...)
		}
		write(plan.delay(300 * time.Millisecond))
		victim := names[plan.rng.IntN(len(names))]
		other := names[plan.rng.IntN(len(names))]
		fault := []string{"kill", "kill", "kill", "power", "loss", "cut", "one way", "no quorum", "depose", "depose", "both", "hand over"}[plan.rng.IntN(12)]
		done = append(done, fmt.Sprint(fault, " ", victim))
		switch fault {
		case "kill", "power":
			w.kill(victim, fault == "power")
			if plan.chance(0.2) { // it comes back before anybody acts
				write(plan.delay(100 * time.Millisecond))
			} else {
				w.fail(victim, groups, ledgers)
				write(plan.delay(500 * time.Millisecond))
			}
			w.start(victim)
			for _, g := range groups {
				if w.pairing(g).serving == victim {
					w.verify("after its restart "+victim, w.nodes[victim].r, g, ledgers[g], false)
				}
			}
			write(500 * time.Millisecond)
		case "both": // within milliseconds, and they come back in any order
			pair := []string{victim, names[(slices.Index(names, victim)+1)%len(names)]}
			w.kill(pair[0], plan.chance(0.5))
			write(plan.delay(3 * time.Millisecond))
			w.kill(pair[1], plan.chance(0.5))
			if plan.chance(0.5) {
				slices.Reverse(pair)
			}
			w.start(pair[0])
			write(plan.delay(20 * time.Millisecond))
			w.fail(pair[1], groups, ledgers)
			write(plan.delay(500 * time.Millisecond))
			w.start(pair[1])
			for _, g := range groups {
				if server := w.pairing(g).serving; slices.Contains(pair, server) {
					w.verify("after both restarted, at "+server, w.nodes[server].r, g, ledgers[g], false)
				}
			}
			write(500 * time.Millisecond)
		case "hand over": // and the new server ends before it has written anything, or serves
			plan := newSource(plan.rng.Uint64()) // the number of draws depends on the state
			for _, g := range groups {
				if w.pairing(g).serving != victim || w.nodes[victim].r.Ready(g) != nil || !w.handOver(g) {
					continue
				}
				write(plan.delay(20 * time.Millisecond))
				if next := w.pairing(g).serving; plan.chance(0.5) {
					w.kill(next, plan.chance(0.5))
					w.fail(next, groups, ledgers)
					write(plan.delay(100 * time.Millisecond))
					w.start(next)
				}
			}
			write(500 * time.Millisecond)
		case "loss":
			w.mu.Lock()
			w.loss, w.twice, w.slowest = plan.rng.Float64()*0.5, 0.3, plan.delay(60*time.Millisecond)
			w.mu.Unlock()
			write(plan.delay(time.Second))
		case "cut", "one way":
			w.mu.Lock()
			w.cut[[2]string{victim, other}] = true
			if fault == "cut" {
				w.cut[[2]string{other, victim}] = true
			}
			w.mu.Unlock()
			write(plan.delay(time.Second))
		case "no quorum":
			w.mu.Lock()
			w.noQuorum = true
			w.mu.Unlock()
			write(plan.delay(time.Second))
		case "depose": // its lease ran out, and it does not know what came of its groups
			n := w.nodes[victim]
			w.mu.Lock()
			n.deaf, n.off = true, plan.chance(0.7)
			w.mu.Unlock()
			write(plan.delay(300 * time.Millisecond))
			w.fail(victim, groups, ledgers)
			if plan.chance(0.5) { // the partner first
				w.mu.Lock()
				n.off = false
				w.mu.Unlock()
				write(plan.delay(100 * time.Millisecond))
			}
			w.mu.Lock()
			n.deaf, n.off = false, false
			w.mu.Unlock()
			w.publish()
		}
		w.yield(groups, ledgers)
		if healthy = plan.chance(0.7); healthy {
			w.mu.Lock()
			w.loss, w.twice, w.slowest, w.noQuorum = 0, 0, time.Millisecond, false
			clear(w.cut)
			w.mu.Unlock()
		}
	}
	w.mu.Lock()
	w.loss, w.twice, w.slowest, w.noQuorum = 0, 0, time.Millisecond, false
	clear(w.cut)
	w.mu.Unlock()
	w.awaitSync(groups...)
	time.Sleep(time.Second)
	for _, g := range groups {
		w.wantSame(g)
		w.verify("at the end", w.nodes[w.pairing(g).serving].r, g, ledgers[g], false)
	}
}

// yield hands over the groups whose server has restarted with an unproven store, as a
// worker process does.
func (w *world) yield(groups []uint32, ledgers map[uint32]*ledger) {
	for _, g := range groups {
		if server := w.pairing(g).serving; errors.Is(w.nodes[server].r.Ready(g), ErrCorrupt) {
			w.takeover(g, true)
			next := w.nodes[w.pairing(g).serving].r
			w.await("takeover", time.Second, func() bool { return next.Ready(g) == nil })
			w.verify("after "+server+" yielded", next, g, ledgers[g], false)
		}
	}
}

// fail gives away the groups of a process where the standby is in sync, and
// checks what the new server has.
func (w *world) fail(victim string, groups []uint32, ledgers map[uint32]*ledger) {
	for _, g := range groups {
		if p := w.pairing(g); p.serving != victim || !w.takeover(g, false) {
			continue
		}
		next := w.nodes[w.pairing(g).serving].r
		w.await("takeover", time.Second, func() bool { return next.Ready(g) == nil })
		w.verify(fmt.Sprintf("after the takeover of %d from %s", g, victim), next, g, ledgers[g], true)
	}
}
