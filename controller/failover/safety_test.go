package failover_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"bellwether/controller/failover"
	"bellwether/controller/state"
	"bellwether/ha/lease"
)

const (
	tick     = 5 * time.Millisecond
	troubled = 30 * time.Second // then everything heals
	calm     = 20 * time.Second
)

// world is a cluster of three in virtual time: clocks drift, messages are late
// or lost, nodes freeze, die, come back and are cut off, the lead changes, commits
// take their time and sometimes never happen.
type world struct {
	t      *testing.T
	rnd    *rand.Rand
	seed   uint64
	now    time.Duration
	state  *state.State // what is committed
	nodes  []*machine
	lead   *leader
	todo   []event
	epoch  map[state.GroupID]uint64 // newest that was served
	newest time.Duration            // the last question that any leader granted came in then
	log    []string
}

type event struct {
	at time.Duration
	do func()
}

// machine is a node with one worker process.
type machine struct {
	name     string
	rate     float64
	offset   time.Duration
	instance uint64
	up       bool
	frozen   time.Duration // until
	cut      time.Duration // from the leader, until
	lease    lease.Holder
	mirror   *state.State
	waiting  []grant                  // that need a newer state
	yielded  map[state.GroupID]uint64 // epoch that was given up
}

type grant struct {
	asked time.Duration
	valid time.Duration
	index uint64
}

// leader is a leadership.
type leader struct {
	workers *lease.Grantor
	machine *failover.Machine
	fenced  map[string]int
	busy    map[state.GroupID]bool
	pending bool          // a commit is under way
	ends    time.Duration // it can neither verify nor commit from then on; 0: not known yet
	rate    float64
	offset  time.Duration
}

func clock(offset time.Duration, rate float64, t time.Duration) time.Duration {
	return offset + time.Duration(float64(t)*rate)
}

func (m *machine) clock(t time.Duration) time.Duration { return clock(m.offset, m.rate, t) }
func (l *leader) clock(t time.Duration) time.Duration  { return clock(l.offset, l.rate, t) }

func (w *world) after(d time.Duration, do func()) { w.todo = append(w.todo, event{w.now + d, do}) }

func (w *world) between(low, high time.Duration) time.Duration {
	return low + time.Duration(w.rnd.Int64N(int64(high-low)))
}

func (w *world) chance(perSecond float64) bool {
	return w.now < troubled && w.rnd.Float64() < perSecond*tick.Seconds()
}

func (w *world) note(format string, args ...any) {
	w.log = append(w.log, fmt.Sprintf("%v ", w.now)+fmt.Sprintf(format, args...))
}

// delay is how long a message takes, 0 if it is lost.
func (w *world) delay() time.Duration {
	switch w.rnd.IntN(20) {
	case 0:
		return w.between(tick, 700*time.Millisecond)
	case 1:
		if w.now < troubled {
			return 0
		}
	}
	return w.between(1, 20*time.Millisecond)
}

func (w *world) elect() {
	l := &leader{rate: 0.995 + 0.01*w.rnd.Float64(), offset: w.between(time.Hour, 2*time.Hour), fenced: map[string]int{}, busy: map[state.GroupID]bool{}}
	l.workers = lease.Begin(3, l.clock(w.now), 0)
	l.machine = failover.Begin(l.clock(w.now), false)
	// Of three members two had confirmed the newest question that an older leader
	// has granted, and followed it then; the third may have been cut off for long.
	last := w.newest
	cut := w.rnd.IntN(3)
	for i := range 3 {
		until := last
		if i == cut {
			until = max(0, last-w.between(0, 5*time.Second))
		}
		rate := 0.995 + 0.01*w.rnd.Float64()
		if i > 0 && w.rnd.IntN(3) == 0 {
			continue // it is dead, or of an older version
		}
		said := w.now
		if i > 0 {
			said += w.between(0, 200*time.Millisecond)
		}
		age := time.Duration(float64(said-until) * rate)
		w.after(said-w.now+w.between(0, 20*time.Millisecond), func() { l.workers.Followed(fmt.Sprint(i), l.clock(w.now), age) })
	}
	w.lead = l
	w.note("a new leader")
}

func (w *world) leads(l *leader) bool { return w.lead == l && (l.ends == 0 || w.now < l.ends) }

// apply commits and lets the copies follow.
func (w *world) apply(cmds []state.Command) {
	s, results := w.state.Apply(w.state.Index()+1, cmds)
	w.state = s
	for i, r := range results {
		if r.Err == nil {
			w.note("%s", tell(failover.Actions{Commands: cmds[i : i+1]}))
		}
	}
	for _, m := range w.nodes {
		w.follow(m)
	}
}

func (w *world) follow(m *machine) {
	s := w.state
	w.after(w.between(1, 60*time.Millisecond), func() {
		if w.now < m.cut {
			w.after(m.cut-w.now, func() { m.take(s) })
			return
		}
		m.take(s)
	})
}

func (m *machine) take(s *state.State) {
	if s.Index() > m.mirror.Index() {
		m.mirror = s
	}
	m.waiting = slices.DeleteFunc(m.waiting, func(g grant) bool {
		if g.index <= m.mirror.Index() {
			m.lease.Granted(g.asked, g.valid)
		}
		return g.index <= m.mirror.Index()
	})
}

// renew asks for the lease.
func (w *world) renew(m *machine) {
	asked, instance, there := m.clock(w.now), m.instance, w.delay()
	if there == 0 || w.now < m.cut {
		return
	}
	w.after(there, func() {
		l := w.lead
		if l == nil || !w.leads(l) {
			return
		}
		came, at := l.clock(w.now), w.now
		w.after(w.between(1, 100*time.Millisecond), func() { // a majority is asked
			if !w.leads(l) || l.fenced[m.name] > 0 {
				return
			}
			valid, ok := l.workers.Grant(m.name, instance, came, l.clock(w.now))
			if ok {
				w.newest = max(w.newest, at)
			}
			back := w.delay()
			if !ok || back == 0 || w.now < m.cut {
				return
			}
			index := w.state.Index()
			w.after(back, func() {
				if m.up && m.instance == instance {
					m.waiting = append(m.waiting, grant{asked, valid, index})
					m.take(m.mirror)
				}
			})
		})
	})
}

// die ends a process; its supervisor may say so, and starts another one.
func (w *world) die(m *machine, away time.Duration) {
	w.note("%s dies for %v", m.name, away)
	old := m.instance
	m.up, m.frozen = false, 0
	if away < time.Second { // the process only: the supervisor tells
		if d := w.delay(); d > 0 {
			w.after(d, func() {
				if l := w.lead; l != nil && w.leads(l) {
					l.workers.Exited(m.name, old)
				}
			})
		}
	}
	w.after(away, func() {
		m.instance = w.rnd.Uint64() | 1
		m.lease, m.waiting, m.yielded = lease.Holder{}, nil, map[state.GroupID]uint64{}
		m.up = true
	})
}

// serves reports whether a process would answer for a group.
func (w *world) serves(m *machine, g state.Group) bool {
	if !m.up || w.now < m.frozen || !m.lease.Valid(m.clock(w.now)) || m.yielded[g.ID] == g.Epoch {
		return false
	}
	server, _ := m.mirror.Worker(g.Serving)
	return server.Node == m.name
}

func (w *world) check() {
	for id := range w.state.Groups() {
		var by []string
		var newest uint64
		for _, m := range w.nodes {
			if g, ok := m.mirror.Group(id.ID); ok && w.serves(m, g) {
				by = append(by, m.name)
				newest = g.Epoch
				if g.Epoch < w.epoch[g.ID] {
					w.fail("group %d is served by %s in epoch %d after %d", g.ID, m.name, g.Epoch, w.epoch[g.ID])
				}
			}
		}
		if len(by) > 1 {
			w.fail("group %d is served by %v at once", id.ID, by)
		}
		w.epoch[id.ID] = max(w.epoch[id.ID], newest)
	}
}

func (w *world) fail(format string, args ...any) {
	for _, line := range w.log[max(0, len(w.log)-40):] {
		w.t.Log(line)
	}
	w.t.Fatalf("seed %d at %v: %s", w.seed, w.now, fmt.Sprintf(format, args...))
}

// oversee is what the leader does each 50 ms.
func (w *world) oversee() {
	l := w.lead
	if l == nil || !w.leads(l) || l.pending {
		return
	}
	now := l.clock(w.now)
	v := failover.View{Now: now, Wall: wall.Add(w.now), State: w.state, Nodes: map[string]failover.Node{}, Busy: l.busy}
	for _, m := range w.nodes {
		n := failover.Node{Age: -1, Over: l.workers.Over(m.name, now), Ended: l.workers.Ended(m.name)}
		if age, ok := l.workers.Age(m.name, now); ok {
			n.Age = age
		}
		v.Nodes[m.name] = n
	}
	act := l.machine.Step(v)
	for _, sw := range act.Switches {
		w.change(l, sw)
	}
	if len(act.Commands) == 0 {
		return
	}
	for _, n := range act.Fenced {
		l.fenced[n]++
	}
	l.pending = true
	w.after(w.between(1, 150*time.Millisecond), func() {
		if !w.leads(l) {
			return // nobody will know; the nodes stay fenced
		}
		w.apply(act.Commands)
		l.pending = false
		for _, n := range act.Fenced {
			l.fenced[n]--
		}
	})
}

// change is a planned switch: the server lets go and is told what came of it, or
// takes the group up again in an epoch of its own.
func (w *world) change(l *leader, sw failover.Switch) {
	l.busy[sw.Group] = true
	g, _ := w.state.Group(sw.Group)
	server, _ := w.state.Worker(g.Serving)
	i := slices.IndexFunc(w.nodes, func(m *machine) bool { return m.name == server.Node })
	m := w.nodes[i]
	w.after(w.between(1, 50*time.Millisecond), func() {
		defer func() { delete(l.busy, sw.Group) }()
		if !m.up || w.now < m.frozen || w.now < m.cut {
			l.machine.Switched(sw.Group, l.clock(w.now))
			return
		}
		m.yielded[g.ID] = g.Epoch
		commit := func(to string, r state.Reason) {
			w.apply([]state.Command{takeover(g.ID, g.Serving, to, g.Epoch, r, wall.Add(w.now))})
		}
		if d := w.delay(); d > 0 && w.leads(l) {
			w.after(d, func() {
				if w.leads(l) {
					commit(sw.To, state.Planned)
				}
			})
		}
		w.after(time.Second, func() {
			if w.lead != nil && w.leads(w.lead) {
				commit(g.Serving, state.Resume) // refused if the switch came about
			}
		})
	})
}

// sync is what the stores of the pairs do.
func (w *world) sync() {
	for g := range w.state.Groups() {
		standby, ok := w.state.Worker(g.Standby())
		if !ok || w.lead == nil || !w.leads(w.lead) || w.rnd.IntN(20) > 0 {
			continue
		}
		server, _ := w.state.Worker(g.Serving)
		well := true
		for _, m := range w.nodes {
			if (m.name == standby.Node || m.name == server.Node) && (!m.up || w.now < m.frozen || w.now < m.cut) {
				well = false
			}
		}
		if well != g.Synced {
			w.apply([]state.Command{{SetSynced: &state.SetSynced{Group: g.ID, Epoch: g.Epoch, Standby: standby.ID, Synced: well}}})
		}
	}
}

func (w *world) trouble() {
	for _, m := range w.nodes {
		switch {
		case !m.up || w.now < m.frozen:
		case w.chance(0.1):
			w.die(m, w.between(100*time.Millisecond, 300*time.Millisecond))
		case w.chance(0.05):
			w.die(m, w.between(time.Second, 5*time.Second))
		case w.chance(0.1):
			m.frozen = w.now + w.between(50*time.Millisecond, 4*time.Second)
			w.note("%s freezes until %v", m.name, m.frozen)
		case w.chance(0.1):
			m.cut = w.now + w.between(50*time.Millisecond, 3*time.Second)
			w.note("%s is cut off until %v", m.name, m.cut)
		}
	}
	if l := w.lead; l != nil && l.ends == 0 && w.chance(0.2) {
		l.ends = w.now
		w.note("the leader is lost")
		w.after(tick+w.between(0, 400*time.Millisecond), w.elect)
	}
}

func (w *world) run() {
	w.elect()
	for ; w.now < troubled+calm; w.now += tick {
		var due []event
		w.todo = slices.DeleteFunc(w.todo, func(e event) bool {
			if e.at <= w.now {
				due = append(due, e)
			}
			return e.at <= w.now
		})
		slices.SortStableFunc(due, func(a, b event) int { return int(a.at - b.at) })
		for _, e := range due {
			e.do()
		}
		w.trouble()
		if w.now%(50*time.Millisecond) == 0 {
			w.oversee()
		}
		if w.now%lease.RenewEvery == 0 {
			for _, m := range w.nodes {
				if m.up && w.now >= m.frozen {
					w.renew(m)
				}
			}
		}
		w.sync()
		w.check()
	}
	for g := range w.state.Groups() {
		var by []string
		for _, m := range w.nodes {
			if own, _ := m.mirror.Group(g.ID); w.serves(m, own) {
				by = append(by, m.name)
			}
		}
		if len(by) != 1 {
			w.fail("when all is well again, group %d (%+v) is served by %v", g.ID, g, by)
		}
	}
}

// At no moment do two processes serve a group, nor does one in an epoch older
// than what was served before, whatever fails; and when everything is well
// again, each group is served.
//
//test:long -short
func TestNoGroupIsEverServedTwice(t *testing.T) {
	s := apply(t, three(t), state.Command{Set: &state.Set{Name: state.TakeoversSetting, Value: "1000"}})
	takeovers, seeds := 0, 60
	if testing.Short() {
		seeds = 15
	}
	for seed := range uint64(seeds) {
		rnd := rand.New(rand.NewPCG(seed, 4))
		w := &world{t: t, rnd: rnd, seed: seed, state: s, epoch: map[state.GroupID]uint64{}}
		for i := range 3 {
			w.nodes = append(w.nodes, &machine{name: fmt.Sprint("n", i+1), rate: 0.995 + 0.01*rnd.Float64(), offset: w.between(time.Hour, 9*time.Hour),
				instance: uint64(i + 1), up: true, mirror: s, yielded: map[state.GroupID]uint64{}})
		}
		w.run()
		for e := range w.state.Audit() {
			if e.What == "takeover" {
				takeovers++
			}
		}
	}
	if takeovers < 200*seeds/60 {
		t.Errorf("only %d takeovers happened", takeovers)
	}
}
