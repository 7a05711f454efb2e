// Package workerproc is the worker process of a node: it serves the groups that
// the cluster state gives to this node's workers.
//
// Per group it runs an engine: the role of the group's kind on transaction layers,
// one layer a shard of the event router, so that everything of one call runs in
// order and without locks. It keeps a read-only mirror of the cluster state,
// fed by a front process, and links to the fronts of all controllers.
//
// What goes to a phone leaves through the front that holds the phone's flow, or by the
// fast path (package fastpath). To other nodes it may send from sockets of its own, see direct. It decides nothing about who serves what: it starts
// an engine when the state names one of its workers as serving, and stops it
// when the state names another.
//
// Groups come in pairs: the store of the process that serves one replicates its
// records to that of its standby (package ha), by any front, two at a time where
// one is in doubt. A takeover is a commit of the cluster state; the standby then
// starts an engine from the records that it has. A group can be given up: then
// its events are held until its new server is known, and handed on.
//
// Always: nothing is handled, and nothing leaves, for a group without a lease of
// the process and the epoch of the newest known state; a lease counts only for a
// state as new as that of the leader who granted it. While no controller grants
// anything a partner's promise not to serve stands in for a lease. So a process
// that stood still, or was cut off, falls silent instead of speaking beside its
// successor.
//
// Failure modes: without lease and promise it drops what comes, and goes on with
// what the state still gives it when there is one; without any front it serves nothing new and keeps what it
// knows; a front that knows no leader is asked last and feeds nothing while
// another one does; a lost link is redialled; a full link or shard drops
// messages, which is counted, and their retransmission is served. On a disk that is
// full, fails or stalls, the groups are served from memory until the leader moves them.
// An event router that hangs ends the lease. A worker that the
// cluster does not take, because another node has its id, is left out, logged
// and reported to the fronts.
//
// Lock order: an engine's flowMu or Process.telling, then links.mu, then that
// of copyOfState; held.mu, then countMu; no other two are held together.
package workerproc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/sys/loading"
	"bellwether/controller/failover/membership"
	"bellwether/controller/failover/plan"
	"bellwether/controller/fitness"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine"
	"bellwether/controller/machine/crew"
	"bellwether/controller/machine/size"
	"bellwether/controller/mesh"
	"bellwether/controller/state"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/eventrouter/timers"
	"bellwether/cscf/report/cdr/replica"
	"bellwether/cscf/report/failure"
	"bellwether/cscf/report/trace"
	"bellwether/cscf/role"
	"bellwether/cscf/transaction"
	"bellwether/ha"
	"bellwether/ha/lease"
)

// Options are what the node gives beside its configuration.
type Options struct {
	// Membership is the saved one, which applies until the cluster state arrives.
	Membership state.Membership

	Machine machine.Machine

	Version   string
	ClusterID string
	Dialer    *mesh.Mesh  // for links to other nodes
	Kinds     []role.Kind // that the process can run
	// Current is the configuration as reloads have left it; its SIP timers
	// apply to what starts from then on. nil: it never changes.
	Current func() *config.Config
	Log     *slog.Logger
	Ready   func() // called once the store is open; the groups follow with the cluster state
	// Fenced reports whether another node has yet to rejoin after a takeover, a restore or a recovery here; may be nil.
	Fenced func(node string) bool
}

// Process is a running worker process.
type Process struct {
	machine machine.Machine

	cfg     *config.Config
	now     func() *config.Config
	version string
	kinds   []role.Kind
	log     *slog.Logger
	state   *copyOfState
	router  *eventrouter.Router[event]
	store   *ha.Replicated
	timers  *timers.Wheel
	direct  *direct
	fast    *fastPath
	fitness *fitness.Tracker

	unmapTail   func()      // of the store's journal
	restarted   bool        // another process has written to the store
	loaded      func()      // told whenever engines are as the state wants them
	diskLow     atomic.Bool // it is nearly full, or the journal has left it
	links       *links
	members     *membership.Watcher
	tables      *tables
	reserved    reservedSCSCFs
	assignments assignmentQueue
	ctx         context.Context // ends with the process; for proposals under way
	calling     chan struct{}   // slots for proposals and reservations under way
	crew        *crew.Crew      // runs them

	registering, refusals, ringing *transaction.Budget
	shares                         *transaction.Shares

	overload *overload
	services map[string]nodeService // by name; complete before the links run

	wakeFollow atomic.Pointer[context.CancelFunc] // see reconcileSoon

	partnerLinks partnerLinks
	outboxes     [eventrouter.Shards]transaction.Outbox
	oneStandby   atomic.Bool // see oneStandby

	engines atomic.Pointer[map[uint32]*engine] // written by follow only
	refused atomic.Pointer[map[string]string]  // own workers that the state does not take, by id
	holders atomic.Pointer[map[netip.Addr]string]

	instance uint64               // of this process, as a holder of leases
	clock    func() time.Duration // that leases are counted on
	steps    *machine.StepDetector
	began    time.Time
	lease    lease.Holder
	granted  atomic.Int64   // on that clock: when the last grant of the controllers was asked for
	syncs    atomic.Uint64  // of the proposals about standbys
	promises lease.Promises // to partners
	lonely   lonely
	linked   chan struct{} // capacity 1: a link came up
	partners partners
	doubts   doubts
	waiting  atomic.Int64                            // messages that wait until an engine speaks again
	silent   [eventrouter.Shards]map[uint32]*silence // they themselves, by shard and group
	roles    []ha.GroupRole                          // that the store was told last; of follow
	told     bool                                    // it was told something
	left     []uint32                                // groups without a role here whose records are kept until their pair has them; of follow

	charges    *charges
	missed     missedLog
	replicator *replica.Replicator

	emergencies emergencies
	trace       *trace.Log

	failures failure.Log
	retained *trace.Retained
	steady   *ha.SteadyClock

	telling sync.Mutex // held while groups are told, so that the newest word is the last

	reporting machine.Turns    // one for each report
	setups    rpc.Recorder     // call setup times
	responses [5]atomic.Uint64 // see rpc.LoadMsg.Responses

	countMu sync.Mutex
	counts  map[string]uint64
}

const (
	maxCalling = 4096 // proposals and reservations under way; more wait

	routerWindow   = 8        // activities under way, beyond which new requests wait
	maxRegistering = 8192     // registrations in progress; about 10 kB each
	maxRefusals    = 16384    // refused requests whose repeats get the same answer; about 1 kB each
	maxWaiting     = 64 << 20 // bytes of the requests from the wire that are in progress; each hop has as much
	maxRinging     = 64 << 20 // bytes of INVITEs in progress; their records are as large again, here and at the standby

	retryEvery   = time.Second // what could not be started or introduced
	retrySlowest = 16 * time.Second
)

// Run serves until ctx ends. It returns an error when it cannot start, or when the
// cluster turns out to be another than the configuration is for.
func Run(ctx context.Context, cfg *config.Config, o Options) error {
	loaded := loading.Begin()
	defer loaded()
	p, err := open(ctx, cfg, o)
	if err != nil {
		return err
	}
	p.loaded, p.links.fenced = loaded, o.Fenced
	return p.serve(ctx, o.Ready)
}

// ErrDomain means that the configuration's SIP domain is not the cluster's.
var ErrDomain = errors.New("the SIP domain is not the cluster's")

// agree returns ErrDomain if the configuration is for another domain.
func agree(st *state.State, cfg *config.Config) error {
	if have, ok := st.Setting(state.DomainSetting); ok && have != cfg.SIP.Domain {
		return fmt.Errorf("%w: write sip.domain: %s instead of %s in %s, then restart the node", ErrDomain, have, cfg.SIP.Domain, cfg.File)
	}
	return nil
}

// open makes a process with its store.
func open(ctx context.Context, cfg *config.Config, o Options) (*Process, error) {
	p := &Process{
		cfg: cfg, version: o.Version, kinds: o.Kinds, log: o.Log, machine: o.Machine,
		state:   newCopy(),
		timers:  timers.New(),
		fitness: fitness.NewTracker(cfg.Node.Name),
		ctx:     ctx,
		calling: make(chan struct{}, maxCalling),
		crew:    crew.New(ctx.Done()),

		registering: transaction.NewBudget(maxRegistering),
		refusals:    transaction.NewBudget(size.Scale(maxRefusals)),
		ringing:     transaction.NewBudget(size.Scale(maxRinging)),
		shares:      transaction.NewShares(size.Scale(maxWaiting)),
		overload:    newOverload(),
		services:    map[string]nodeService{},
		counts:      map[string]uint64{},

		loaded: func() {}, clock: o.Machine.Clock(), linked: make(chan struct{}, 1),
	}
	if p.now = o.Current; p.now == nil {
		p.now = func() *config.Config { return cfg }
	}
	p.began, p.steps = time.Now(), machine.NewStepDetector(p.clockStepped)
	p.steady = ha.OpenSteadyClock(o.Machine.RealDir(cfg.Node.DataDir), o.Log)
	for p.instance == 0 {
		p.instance = rand.Uint64()
	}
	p.holders.Store(&map[netip.Addr]string{})
	p.engines.Store(&map[uint32]*engine{})
	p.refused.Store(&map[string]string{})
	p.tables = newTables(p)
	p.assignments.p = p
	p.partnerLinks.p, p.partnerLinks.mesh = p, o.Dialer
	p.direct = newDirect(p)
	p.fast = newFastPath(p)
	p.charges, p.replicator = newCharges(), p.newReplicator()
	p.services[replica.Service] = p.answerReplica
	p.missed.p, p.services[replica.MissedService] = p, p.missed.answer
	p.trace = trace.New(cfg.Trace.MemoryMB)
	p.retained = trace.NewRetained(p.trace)
	if o.Membership.Revision == 0 {
		o.Membership = cfg.InitialMembership()
	}
	p.members = membership.NewWatcher(o.Membership)
	p.links = &links{p: p, dial: dialer(o.Machine, cfg, o.Dialer, p.members), cut: o.Dialer.IsCut, refuse: o.Dialer.Refuse, ways: ways{steer: o.Dialer.Steer, leave: o.Dialer.LeaveRelay}, up: map[string]*front{}}
	p.setMembers(o.Membership)
	disk, _ := o.Machine.Virtual.(ha.FileSystem)
	tail, unmap := p.mapTail()
	p.unmapTail = unmap
	journal, err := ha.OpenJournal(filepath.Join(cfg.Node.DataDir, "store"), ha.Options{
		Identity: o.ClusterID + "/" + cfg.Node.Name, Log: o.Log, Salvage: true, MaxBytes: storeMemory(), Tail: tail, Watermark: watermarkPath(cfg),
		Overflow: filepath.Join(cfg.Node.RunDir, "journal.overflow"), Clock: p.steady,
	}.On(disk))
	if err != nil {
		unmap()
		return nil, fmt.Errorf("open the store: %w", err)
	}
	p.restarted = journal.Recovery().LastSeq > 0
	p.store = ha.NewReplicated(journal, ha.PairOptions{
		Self: cfg.Node.Name, Process: p.instance, Cluster: o.ClusterID, Send: p.sendPair, Idle: p.partners.idle, Commit: p.commitSynced, Log: o.Log,
		Deposed:   p.deposed,
		Overruled: p.overruled, Outdated: p.reconcileSoon,
	})
	p.router = eventrouter.New(eventrouter.Config{Window: size.Scale(routerWindow), Elsewhere: p.awaitingStandby, OnPanic: p.broke}, handle)
	return p, nil
}

// serve works until ctx ends, and ends in the order in which things build on
// each other: engines, links, what waits in the router, the store.
func (p *Process) serve(ctx context.Context, ready func()) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var wg sync.WaitGroup
	stopClock := p.steady.Start()
	defer stopClock()
	p.startResidents(ctx, &wg)
	p.machine.Heart.Watch(ctx, p.probe)
	wg.Go(func() { p.links.run(ctx) })
	wg.Go(func() { p.partnerLinks.run(ctx) })
	wg.Go(func() { p.introduce(ctx) })
	wg.Go(func() { p.report(ctx) })
	wg.Go(func() { p.gate(ctx) })
	wg.Go(func() { p.writeCharges(ctx, p.replicator.Appended) })
	wg.Go(func() { p.replicator.Run(ctx) })
	wg.Go(func() { p.renew(ctx) })
	wg.Go(func() { p.watchDisk(ctx) })
	wg.Go(func() { p.watchGap(ctx) })
	for _, k := range p.kinds {
		if k.Serve != nil {
			wg.Go(func() { p.runServe(ctx, k) })
		}
	}
	if ready != nil {
		ready()
	}
	failed := p.follow(ctx)
	for _, e := range *p.engines.Load() {
		e.stop(p.log)
	}
	cancel(nil)
	wg.Wait()
	p.direct.close()
	p.router.Close()
	if err := p.store.Close(); err != nil {
		p.log.Error("close the store", "err", err)
	}
	p.unmapTail()
	return failed
}

// State returns the newest copy of the cluster state.
func (p *Process) State() *state.State { return p.state.current() }

// introduce makes the state know this node and its workers, until ctx ends.
// Everything that is proposed is an entry in the log of the whole cluster, so
// what is refused, or undone by somebody else, is not proposed again at once.
func (p *Process) introduce(ctx context.Context) {
	pause, said := retryEvery, ""
	for ctx.Err() == nil {
		st := p.State()
		missing := p.unknown(st)
		if len(missing) == 0 {
			pause, said = retryEvery, ""
			p.refused.Store(&map[string]string{})
			_ = p.state.await(ctx, st.Index()+1) // the end of the wait is all that counts
			continue
		}
		err := p.present(ctx, missing)
		if err != nil && err.Error() != said && ctx.Err() == nil {
			said = err.Error()
			if _, refused := errors.AsType[*state.Error](err); refused {
				p.log.Error("the cluster rejects this node's configuration", "err", strings.ReplaceAll(said, "\n", "; "))
			} else {
				p.log.Warn("the controllers have not stored this node's configuration yet", "err", said)
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
			pause = min(2*pause, retrySlowest)
		}
	}
}

// present proposes commands one after the other and returns what was refused.
func (p *Process) present(ctx context.Context, cmds []state.Command) error {
	refused := map[string]string{}
	var errs []error
	for _, c := range cmds {
		pctx, cancel := context.WithTimeout(ctx, commitWithin)
		_, err := p.propose(pctx, c)
		cancel()
		var refusal *state.Error
		switch {
		case err == nil:
		case !errors.As(err, &refusal):
			return fmt.Errorf("register the node: %w", err) // the others would fare alike
		case refusal.Code == state.DiskFull: // no judgement of the configuration
			return errors.New("register the node: " + refusal.Text)
		default:
			errs = append(errs, err)
			switch {
			case c.PutWorker != nil:
				refused[c.PutWorker.ID] = "not in service: " + err.Error()
			case c.RemoveWorker != nil:
				refused[c.RemoveWorker.ID] = "removed from the configuration, but still in service: " + err.Error()
			}
		}
	}
	p.refused.Store(&refused)
	return errors.Join(errs...)
}

// unknown lists the commands that bring the state in step with the
// configuration of this node.
func (p *Process) unknown(st *state.State) []state.Command {
	if st.ClusterID() == "" {
		return nil // no front has told anything yet
	}
	if !st.Membership().Admits(p.cfg.Node.Name) {
		return nil
	}
	var out []state.Command
	want := NodeOf(p.cfg, p.version)
	// A controller's front keeps the entry of its node up to date itself.
	if n, ok := st.Node(want.Name); !ok || !want.Controller && n != want {
		out = append(out, state.Command{PutNode: &want})
	}
	decided := func(id string) string { v, _ := st.Setting(plan.WorkerSetting + id); return v }
	for _, w := range p.cfg.Workers {
		if decided(w.ID) == plan.Removed {
			continue
		}
		services := state.ServicesOf(w.Services...)
		if have, ok := st.Worker(w.ID); !ok || have.Node != want.Name || have.Kind != w.Kind || have.Services != services {
			out = append(out, state.Command{PutWorker: &state.Worker{ID: w.ID, Kind: w.Kind, Node: want.Name, Services: services}})
		}
	}
	// One that the configuration has lost is removed as soon as it has no users,
	// unless an operator added it to the running cluster.
	for w := range st.Workers() {
		if w.Node == want.Name && decided(w.ID) != plan.Added && !slices.ContainsFunc(p.cfg.Workers, func(c config.Worker) bool { return c.ID == w.ID }) {
			out = append(out, state.Command{RemoveWorker: &state.RemoveWorker{ID: w.ID}})
		}
	}
	return out
}

// NodeOf is a node as its configuration describes it.
func NodeOf(cfg *config.Config, version string) state.Node {
	n := state.Node{
		Name: cfg.Node.Name, ClusterAddr: cfg.Cluster.Address.String(), Service: cfg.SIP.Address, Service6: cfg.SIP.Address6,
		P: cfg.SIP.PCSCF, I: cfg.SIP.ICSCF, S: cfg.SIP.SCSCF, Version: version, Domain: cfg.SIP.Domain,
	}
	if cfg.Witness() {
		n.P, n.I, n.S = 0, 0, 0
	}
	for _, c := range cfg.Cluster.Controllers {
		if c.Name == n.Name {
			n.Controller = true
		}
	}
	return n
}

func (p *Process) count(what string) {
	p.countMu.Lock()
	p.counts[what]++
	p.countMu.Unlock()
}
