package monitor

import (
	"context"
	"slices"
	"sync"
	"time"

	"bellwether/controller/fitness"
	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/role"
)

const (
	retransmitAfter = 500 * time.Millisecond // T1 of RFC 3261
	compareEvery    = 100 * time.Millisecond // how often a comparison is looked at
	// routeProbes is how often a missing route has the trunks probed. A route that only the service
	// address has is missing for good.
	routeProbes = 2
)

// trunkReach is whether this node can reach the trunks' servers; see fitness.TrunkWatch.
type trunkReach struct {
	wake chan struct{} // holds one: a report or another node has news

	mu      sync.Mutex
	watch   fitness.TrunkWatch
	noRoute map[string]int // by trunk, at how many polls in a row
}

func (t *trunkReach) look() {
	select {
	case t.wake <- struct{}{}:
	default:
	}
}

func (t *trunkReach) tries() []fitness.TrunkTry {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.watch.Tries()
}

// lookUpRoutes asks the kernel for a route to each trunk, which sends no packet. If the holder of
// the trunks' address has lost one, the trunks are probed at once.
func (mon *Monitor) lookUpRoutes(ctx context.Context) {
	t := &mon.trunkReach
	noRoute, unnoticed := map[string]int{}, false
	for _, trunk := range mon.trunks.get(time.Now()).Trunks {
		if !trunk.Remote.IsValid() {
			continue
		}
		if _, routed := sourceFor(ctx, mon.cfg.Machine, trunk.Remote); !routed {
			noRoute[trunk.Name] = t.noRoute[trunk.Name] + 1 // only this goroutine writes it
			unnoticed = unnoticed || !trunk.Silent && noRoute[trunk.Name] <= routeProbes
		}
	}
	t.mu.Lock()
	t.noRoute = noRoute
	t.mu.Unlock()
	if st := mon.cfg.Controller.State(); unnoticed && st.Holder(st.TrunkNode()) == mon.cfg.Node {
		mon.probeTrunks(ctx, trunkstatus.All, 0)
	}
	t.look()
}

// probeTrunks is trunkstatus.Probe at the worker that runs the trunks.
func (mon *Monitor) probeTrunks(ctx context.Context, name string, patience time.Duration) trunkstatus.Report {
	ask := func(ctx context.Context, q trunkstatus.Query) (trunkstatus.Report, error) {
		return mon.queryTrunks(ctx, role.AskOnce, q)
	}
	return trunkstatus.Probe(ctx, ask, name, patience)
}

// watchTrunks judges this node's way to the trunks until ctx ends.
func (mon *Monitor) watchTrunks(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	t := &mon.trunkReach
	var soon <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.wake:
		case <-soon:
		}
		trunks := mon.trunks.get(time.Now()).Trunks
		sight := mon.trunkSight(mon.cfg.Controller.State(), trunks)
		t.mu.Lock()
		before := t.watch.Tries()
		reading, due := t.watch.See(sight)
		told := t.watch.Tries()
		t.mu.Unlock()
		mon.cfg.Fitness.Observe(sight.Now, reading)
		for _, trunk := range trunks {
			if slices.Contains(due, trunk.Name) {
				wg.Go(func() { mon.tryTrunk(ctx, trunk, sight.Holds) })
			}
		}
		if !slices.Equal(before, told) {
			mon.publishSoon()
		}
		if soon = nil; len(told) > 0 {
			soon = time.After(compareEvery)
		}
	}
}

func (mon *Monitor) trunkSight(st *state.State, trunks []trunkstatus.Trunk) fitness.TrunkSight {
	self, holder, now := mon.cfg.Node, st.Holder(st.TrunkNode()), time.Now()
	s := fitness.TrunkSight{Now: mon.cfg.Machine.Now(), Holds: holder == self, Home: st.TrunkNode() == self}
	if own, _ := st.Node(self); !own.Fronts() {
		return s
	}
	able := []string{self}
	for node, r := range mon.fronts.recent(now) {
		if n, _ := st.Node(node); !n.Fronts() || now.Sub(r.received) > reportFresh {
			continue
		}
		if r.Report.Level(fitness.Link, fitness.Front, fitness.Trunk) == fitness.OK {
			able = append(able, node)
		}
		if node == holder {
			s.OfHolder = r.Tries
		} else {
			s.OfOthers = append(s.OfOthers, r.Tries...)
		}
	}
	lossy := mon.unanswered.Load() || mon.cfg.Fitness.Report().Suspected(fitness.Link) >= fitness.Degraded // its answers would be luck
	s.Compares = !lossy && slices.Contains(following(able, holder), self)
	mon.trunkReach.mu.Lock()
	defer mon.trunkReach.mu.Unlock()
	// A trunk keeps its place while no report has it, as during a failover.
	for _, trunk := range st.Trunks() {
		path := fitness.TrunkPath{Name: trunk.Name, Spread: trunk.SpreadMedia, NoRoute: mon.trunkReach.noRoute[trunk.Name] > 0}
		if i := slices.IndexFunc(trunks, func(t trunkstatus.Trunk) bool { return t.Name == trunk.Name }); i >= 0 {
			path.Server, path.Silent = trunks[i].Remote, trunks[i].Silent
			path.Silent = path.Silent || path.NoRoute && trunk.ProbeSeconds == 0 // no probe would show it
		}
		s.Trunks = append(s.Trunks, path)
	}
	return s
}

func (mon *Monitor) tryTrunk(ctx context.Context, trunk trunkstatus.Trunk, holds bool) {
	own := make(chan bool, 1)
	go func() { own <- mon.reaches(ctx, trunk) }()
	// The holder is judged by the way of calls. But a connection may stay silent long after the
	// server is back, and a service address that nobody reaches says nothing about the trunk.
	asCalls, byCalls := holds && trunk.Silent && trunk.Transport == "udp" && !mon.unanswered.Load(), false
	if asCalls {
		answers := func(t trunkstatus.Trunk) bool { return t.Name == trunk.Name && !t.Silent }
		byCalls = slices.ContainsFunc(mon.probeTrunks(ctx, trunk.Name, 0).Trunks, answers)
	}
	reached := <-own
	t := &mon.trunkReach
	t.mu.Lock()
	t.watch.Tried(trunk.Name, byCalls || reached && !asCalls, reached)
	t.mu.Unlock()
	t.look()
	mon.publishSoon()
}

// reaches probes a trunk's server from this machine's own address. Many a registrar ignores a
// stranger's OPTIONS, but none a REGISTER.
func (mon *Monitor) reaches(ctx context.Context, trunk trunkstatus.Trunk) bool {
	if trunk.Transport == "udp" {
		_, err := sipProbe{to: trunk.Remote, account: trunk.Account, pause: retransmitAfter}.send(ctx, mon.cfg.Machine)
		return err == nil
	}
	ctx, cancel := context.WithTimeout(ctx, probeWithin)
	defer cancel()
	return mon.cfg.Machine.Knock(ctx, trunk.Remote) == nil
}
