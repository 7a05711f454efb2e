package coordinator

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"bellwether/controller/consensus"
	"bellwether/controller/failover"
	"bellwether/controller/fitness"
	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
	"bellwether/ha/lease"
)

const (
	stepEvery   = 50 * time.Millisecond
	maxRenewals = 1024 // that wait for one answer of a majority
	// beatWithin bounds a front's question for its lease. Later ones do not wait
	// for it: a busy leader is late with each of them, and must not lose them all.
	beatWithin   = 600 * time.Millisecond
	maxBeats     = 8 // questions under way
	letGoWithin  = 1500 * time.Millisecond
	serveWithin  = 2 * time.Second // for a worker process to say that it serves what it was given
	lookEvery    = time.Millisecond
	maxProcesses = 4096 // worker processes of which the instance is remembered
)

// Coordinator watches over the worker processes of the cluster while this
// controller leads: it grants leases, and decides who takes over from whom.
// While another controller leads it passes questions on.
type Coordinator struct {
	ctl    *consensus.Controller
	mesh   *mesh.Mesh
	node   string
	log    *slog.Logger
	now    func() time.Duration // the lease clock
	yield  func(ctx context.Context, node string, m rpc.YieldMsg) (rpc.YieldReply, error)
	serves func(g state.GroupID) (node string, found rpc.Held)

	fitness *fitness.Tracker

	granted func(*link.Conn, rpc.LeaseMsg) // see OnGrant

	beforeReturn func(ctx context.Context, node string)

	counts   takeovers
	instance uint64       // of this front process
	front    lease.Holder // for the addresses that this node holds
	carried  atomic.Bool  // the worker process's request has renewed that lease since the last beat
	wake     chan struct{}
	ended    time.Duration // when this controller led last, 0 if it never did; lead's alone

	// mu is held for looks and changes only, never while anything waits.
	mu        sync.Mutex
	reign     *reign             // nil while another controller leads
	processes map[process]uint64 // instance, by the link's hello
}

// process is a worker process as its supervisor knows it.
type process struct {
	node string
	pid  int
}

// reign is what this leader knows. It is guarded by the coordinator's mu.
type reign struct {
	uncommitted rate.Sometimes // limits the log of decisions that are not committed

	ctx      context.Context
	term     uint64
	voters   []string // at the election
	elected  time.Duration
	cold     bool // no leader before this one is known
	workers  *lease.Grantor
	fronts   *lease.Grantor
	machine  *failover.Machine
	sight    sight
	heard    map[string]hearing // by the node that says so
	measured map[string]hearing // the same, of fronts
	fenced   map[string]int     // nodes whose worker processes get no lease
	silenced map[string]int     // nodes whose fronts get none
	judged   map[string]bool    // nodes whose worker process ended, and the last step knew
	busy     map[state.GroupID]bool
	leaving  map[string]leaver // nodes that are about to stop
	waiting  int               // requests for leases that wait for a majority
	switches sync.WaitGroup

	returns map[string]time.Duration // by node, when beforeReturn ended; 0: it runs
}

type hearing struct {
	ages       map[string]int64
	frontStill bool
	came       time.Duration
	fitness    fitness.Report
}

// renewal is a question for a lease that waits for a majority.
type renewal struct {
	msg   rpc.RenewMsg
	front bool
	came  time.Duration
}

// Run works until ctx ends.
func (o *Coordinator) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { o.beat(ctx) })
	o.ctl.WhileLeading(ctx, o.lead)
}

// lead oversees while this controller leads.
func (o *Coordinator) lead(ctx context.Context, l consensus.Leadership) {
	now := o.now()
	elected := now - time.Since(l.Elected)
	cold := l.Contact.IsZero() && o.ended == 0
	r := &reign{
		uncommitted: rate.Sometimes{Interval: 10 * time.Second},

		ctx: ctx, term: l.Term, voters: l.Voters, elected: elected, cold: cold, judged: map[string]bool{}, workers: lease.Begin(len(l.Voters), elected, o.ended), fronts: lease.Begin(len(l.Voters), elected, o.ended),
		machine: failover.Begin(now, cold), sight: sight{last: now}, returns: map[string]time.Duration{},
		heard: map[string]hearing{}, measured: map[string]hearing{}, fenced: map[string]int{}, silenced: map[string]int{}, busy: map[state.GroupID]bool{}, leaving: map[string]leaver{},
	}
	defer func() { o.ended = o.now() }()
	o.mu.Lock()
	o.reign = r
	o.mu.Unlock()
	o.followed(o.node, o.ctl.Followed())
	for ctx.Err() == nil {
		o.step(r)
		next := time.NewTimer(o.pause(r))
		select {
		case <-ctx.Done():
		case <-next.C:
		case <-o.wake:
		}
		next.Stop()
	}
	o.mu.Lock()
	o.reign = nil
	o.mu.Unlock()
	r.switches.Wait()
}

// followed takes a controller's word that it has turned to this leader.
func (o *Coordinator) followed(node string, f consensus.Followed) {
	now := o.now()
	votes := o.ctl.Members()[node]
	o.mu.Lock()
	defer o.mu.Unlock()
	r := o.reign
	if r == nil || !votes || !slices.Contains(r.voters, node) || f.Term < r.term {
		return
	}
	r.fronts.Followed(node, now, f.Age)
	if r.workers.Followed(node, now, f.Age) {
		o.look()
	}
}

// pause is how long the next step can wait: until a lease ends, or stepEvery. While every
// process renews on time, one step for each round of requests is enough.
func (o *Coordinator) pause(r *reign) time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	now, pause, period := o.now(), lease.Length, lease.RenewEvery
	for n := range o.ctl.State().Nodes() {
		for _, g := range []*lease.Grantor{r.workers, r.fronts} {
			if left := g.Ends(n.Name) - now; left > 0 {
				pause = min(pause, left)
			}
			if age, ok := g.Age(n.Name, now); !ok || age > lease.RenewEvery+stepEvery {
				period = stepEvery
			}
		}
	}
	return min(pause, time.Until(cadence.Next(time.Now(), period)))
}

// sight is whether a leader can judge who is silent: not while a majority does
// not answer it, nor until everybody has had the time to ask again. Nothing could
// be promoted in the meantime anyway.
type sight struct {
	last  time.Duration // a majority answered something asked then
	blind time.Duration // until then what was missed is caught up with
}

func (s *sight) confirmed(asked, now time.Duration) {
	if now-s.last > failover.AliveWithin {
		s.blind = now + 2*lease.RenewEvery
	}
	s.last = max(s.last, asked)
}

func (s *sight) clear(now time.Duration) bool {
	return now-s.last <= failover.AliveWithin && now >= s.blind
}

// switching reports whether a node serves a group that is being switched: the step
// does not look at it before that is over. It is called with the coordinator's mu held.
func (r *reign) switching(node string, st *state.State) bool {
	for id := range r.busy {
		g, _ := st.Group(id)
		if server, ok := st.Worker(g.Serving); ok && server.Node == node {
			return true
		}
	}
	return false
}

// look wakes the step up.
func (o *Coordinator) look() {
	select {
	case o.wake <- struct{}{}:
	default:
	}
}

// step decides, and has what was decided committed, until nothing is left to do.
func (o *Coordinator) step(r *reign) {
	for r.ctx.Err() == nil {
		now := o.now()
		o.mu.Lock()
		if !r.sight.clear(now) {
			o.mu.Unlock()
			return
		}
		v := o.view(r, now)
		v.MayReturn = func(node string) bool { return o.mayReturn(r, node, now) }
		act := r.machine.Step(v)
		for name, n := range v.Nodes {
			r.judged[name] = n.Ended && !r.switching(name, v.State)
		}
		r.fence(act, 1)
		for _, sw := range act.Switches {
			r.busy[sw.Group] = true
			r.switches.Go(func() { o.carryOut(r, sw) })
		}
		o.mu.Unlock()
		if len(act.Commands) == 0 {
			return
		}
		results, err := o.ctl.CommitHere(r.ctx, act.Commands)
		if err == nil || errors.Is(err, consensus.ErrNoLeader) {
			o.mu.Lock()
			r.fence(act, -1)
			o.mu.Unlock()
		} // else the nodes stay fenced: their groups may change their server at any moment of this leadership
		if errors.Is(err, consensus.ErrBusy) {
			continue
		}
		if err != nil {
			if r.ctx.Err() == nil {
				r.uncommitted.Do(func() { o.log.Error("commit a takeover", "err", err) })
			}
			return
		}
		refused := false
		for i, res := range results {
			refused = refused || res.Err != nil
			o.tell(&act.Commands[i], res, o.now()-now)
		}
		if refused {
			return
		}
	}
}

// fence keeps the processes from which something is taken away without a lease
// while it is committed; by -1 it lets them have one again. It is called with the
// coordinator's mu held.
func (r *reign) fence(act failover.Actions, by int) {
	for _, n := range act.Fenced {
		r.fenced[n] += by
	}
	for _, c := range act.Commands {
		if c.MoveAddress != nil {
			r.silenced[c.MoveAddress.From] += by
		}
	}
}

// tell logs what was decided.
func (o *Coordinator) tell(c *state.Command, r state.Result, took time.Duration) {
	log := o.log.With("took_ms", took.Milliseconds())
	if r.Err != nil {
		log = log.With("refused", r.Err.Text)
	}
	switch {
	case c.Takeover != nil:
		t := c.Takeover
		if r.Err == nil {
			o.counts.total.WithLabelValues(string(t.Reason)).Inc()
		}
		log.Warn("group failed over", "group", t.Group, "from", t.From, "to", t.To, "epoch", t.Epoch+1, "reason", t.Reason, "evidence", t.Evidence)
	case c.Unserve != nil:
		log.Error("group has no service", "group", c.Unserve.Group)
	case c.MoveAddress != nil:
		log.Warn("service address moved", "node", c.MoveAddress.Node, "from", c.MoveAddress.From, "to", c.MoveAddress.To)
	case c.SetPartner != nil:
		log.Info("worker's partner changed", "worker", c.SetPartner.Worker, "partner", c.SetPartner.Partner)
	}
}

// view is called with mu held.
func (o *Coordinator) view(r *reign, now time.Duration) failover.View {
	v := failover.View{Now: now, Wall: time.Now(), State: o.ctl.State(), Nodes: map[string]failover.Node{}, Busy: r.busy}
	for n := range v.State.Nodes() {
		node := failover.Node{Age: -1, FrontAge: -1, Over: r.workers.Over(n.Name, now), Ended: r.workers.Ended(n.Name), FrontOver: r.fronts.Over(n.Name, now), Process: r.workers.Instance(n.Name)}
		node.Reconnecting = o.mesh.Reconnecting(n.Name)
		if age, ok := r.workers.Age(n.Name, now); ok {
			node.Age = age
		}
		if age, ok := r.fronts.Age(n.Name, now); ok {
			node.FrontAge = age
		}
		if r.leaves(n.Name) {
			node.Leaving = max(now-r.leaving[n.Name].since, 1)
		}
		if h, ok := r.heard[n.Name]; ok {
			node.FrontStill = h.frontStill
			node.Heard = make(map[string]time.Duration, len(h.ages))
			for other, ms := range h.ages {
				node.Heard[other] = time.Duration(ms) * time.Millisecond
			}
		}
		node.Fitness = fitness.Merge(r.measured[n.Name].fitness, r.heard[n.Name].fitness)
		if o.ctl.Slow() { // a move waits for a commit, so no node is better off for its disk
			suspected := fitness.Finding{Part: fitness.Disk, Level: fitness.Degraded, Pending: true}
			node.Fitness = fitness.Merge(node.Fitness, fitness.Report{Findings: []fitness.Finding{suspected}})
		}
		v.Nodes[n.Name] = node
	}
	return v
}

// answer is called with the coordinator's mu held.
func (r *reign) answer(w *renewal, now time.Duration, st *state.State) rpc.RenewReply {
	grantor, fenced, heard := r.workers, r.fenced, r.heard
	if w.front {
		grantor, fenced, heard = r.fronts, r.silenced, r.measured
	}
	if fenced[w.msg.Node] > 0 {
		return rpc.RenewReply{}
	}
	valid, ok := grantor.Grant(w.msg.Node, w.msg.Instance, w.came, now)
	if !ok {
		return rpc.RenewReply{}
	}
	if w.came >= heard[w.msg.Node].came { // requests overtake each other
		heard[w.msg.Node] = hearing{w.msg.Heard, w.msg.FrontStill, w.came, w.msg.Fitness}
	}
	return rpc.RenewReply{Granted: true, ValidMS: valid.Milliseconds(), Index: st.Index()}
}

// met remembers which instance a worker process is.
func (o *Coordinator) met(node string, pid int, instance uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.processes) >= maxProcesses {
		clear(o.processes) // an exit of one of them is then found by its silence
	}
	o.processes[process{node, pid}] = instance
}

// exited takes a supervisor's report that a worker process of its node ended.
func (o *Coordinator) exited(node string, pid int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	instance, known := o.processes[process{node, pid}]
	delete(o.processes, process{node, pid})
	r := o.reign
	if r == nil {
		return
	}
	if !known && pid == 0 {
		instance, known = r.workers.Instance(node), true
	}
	if known && r.workers.Exited(node, instance) {
		o.look()
	}
}

// carryOut does a switch that was decided here.
func (o *Coordinator) carryOut(r *reign, sw failover.Switch) {
	done, err := o.change(r.ctx, sw, unheard)
	o.mu.Lock()
	delete(r.busy, sw.Group)
	if err != nil {
		r.machine.Switched(sw.Group, o.now())
	}
	o.mu.Unlock()
	switch {
	case err == nil:
		o.log.Info("a group was switched", "group", sw.Group, "to", sw.To, "because", sw.Reason, "outage_ms", done.Outage.Milliseconds())
	case r.ctx.Err() == nil:
		o.log.Warn("switch a group", "group", sw.Group, "to", sw.To, "because", sw.Reason, "err", err)
	}
}

// leaves reports whether a node is about to stop.
func (o *Coordinator) leaves(node string) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.reign != nil && o.reign.leaves(node)
}

// leaves is called with the coordinator's mu held.
func (r *reign) leaves(node string) bool {
	l, ok := r.leaving[node]
	// Only a later front process ends the leave. The leaving one may never have had this leader's
	// lease: a deposed leader whose disk hangs asks for none, nor does a front that replays its log.
	age, _ := r.fronts.Age(node, l.since)
	renewedSince := age < 0
	return ok && (r.fronts.Instance(node) == l.instance || !renewedSince)
}

// lost reports whether the worker process of a node that was the given one, 0 if
// nobody knows which, has ended.
func (o *Coordinator) lost(node string, instance uint64) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.reign == nil {
		return false
	}
	now := o.reign.workers.Instance(node)
	return now != 0 && (o.reign.workers.Ended(node) || instance != 0 && now != instance)
}
