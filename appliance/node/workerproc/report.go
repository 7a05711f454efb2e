package workerproc

import (
	"context"
	"errors"
	"maps"
	"slices"
	"syscall"
	"time"

	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine"
	"bellwether/controller/machine/cadence"
	"bellwether/cscf/eventrouter"
	"bellwether/cscf/sipmsg"
	"bellwether/media/codec/amr"
)

const (
	reportEvery = time.Second
	fullPause   = 10 * time.Millisecond // before a full link is tried again
	// flowBacklog bounds the bytes that tellFlows queues at a link, since SIP waits behind them.
	flowBacklog = 128 << 10
)

// report tells every front the load of this process's workers each second.
func (p *Process) report(ctx context.Context) {
	cpu, at := cpuTime(), time.Now()
	started := at
	var mem memory
	for {
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(reportEvery):
		}
		p.reporting.Begin()
		p.steps.Check()
		nextCPU, now := cpuTime(), time.Now()
		m := rpc.LoadMsg{CPU: (nextCPU - cpu).Seconds() / now.Sub(at).Seconds()}
		m.Uptime, m.Setups = now.Sub(started), p.setups.Histogram()
		m.AMR, m.AMRFailures = amr.Installed(), amr.Failed()
		for class := range m.Responses {
			m.Responses[class] = p.responses[class].Load()
		}
		cpu, at = nextCPU, now
		mem.look(m.CPU, now)
		engines := *p.engines.Load()
		for _, id := range slices.Sorted(maps.Keys(engines)) {
			e := engines[id]
			f := e.role.Stats()
			l := rpc.GroupLoad{
				Group: id, Load: float64(e.inFlight.Load()) + m.CPU, Users: f.Users, Calls: f.Calls, Begun: f.Begun,
				InFlight: int(e.inFlight.Load()), Messages: e.messages.Load(), Rejected: f.Rejected,
				Started: f.Started, Registered: f.Registered, Failed: e.failed.Load(), Counters: f.Counters,
				Silent: !p.lease.ValidFor(id, p.clock()), ServersDown: f.ServersDown, NoMediaPort: f.NoMediaPort, Storage: f.Storage, MediaRefused: f.MediaRefused,
			}
			if f.Lost > 0 {
				l.Lost, l.LostAgo = f.Lost, now.Sub(f.LostAt)
			}
			m.Groups = append(m.Groups, l)
		}
		for _, k := range p.kinds {
			if k.Diameter != nil {
				m.Diameter = m.Diameter.Merge(k.Diameter())
			}
		}
		m.Memory, m.Fitness = rpc.Memory(), p.fitness.Report()
		m.StoreLoss = storeLoss(p.store.Loss(), now)
		m.CDRError, m.CDRLost = p.charges.trouble()
		m.Pairs, m.Leased = p.pairLoads(), p.lease.Valid(p.clock())
		rs := p.router.Stats()
		m.Executors, m.Queued, m.Delay = rs.Executors, rs.Queued, rs.QueueDelay
		m.Occupancy, m.CallerRuns, m.Shed = rs.Occupancy, rs.CallerRuns, make(map[string]uint64)
		for c, n := range rs.Shed {
			m.Shed[eventrouter.Class(c).String()] = n
		}
		m.Refused = *p.refused.Load()
		p.countMu.Lock()
		m.Dropped = maps.Clone(p.counts)
		p.countMu.Unlock()
		m.Peers = p.links.takeUsed()
		p.tellEmergencies(p.emergencies.recent(now)...)
		b := rpc.Encode(m)
		for _, f := range p.links.fronts() {
			_ = f.Notify(rpc.Load, b) // said again in a second
		}
		p.reporting.End()
	}
}

// cpuTime is the CPU time that the process has used, user and system.
func cpuTime() time.Duration {
	var ru syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &ru) != nil {
		return 0
	}
	return time.Duration(ru.Utime.Nano() + ru.Stime.Nano())
}

// Bind tells the front that owns a flow to whom it belongs, and remembers it
// for when that front comes back.
func (c core) Bind(flow sipmsg.Flow, until time.Time) {
	e := c.e
	e.flowMu.Lock()
	defer e.flowMu.Unlock() // what the front hears last is what is so
	e.flows.set(flow, until)
	if !e.loading.Load() || len(e.flows.until) <= flowsBeforeStart {
		e.change(flow, until)
	}
}

// flowsBeforeStart is how many flows the fronts learn while a group loads; more would delay
// its start. publish sends all flows, and until then a front finds the group by the user.
const flowsBeforeStart = 20_000

// Reconnected has the requests to and from a flow go on where its phone is now.
func (c core) Reconnected(flow sipmsg.Flow) {
	if flow.Transport.Reliable() {
		c.e.moved(flow)
	}
}

// Unbind forgets a flow.
func (c core) Unbind(flow sipmsg.Flow) {
	e := c.e
	e.flowMu.Lock()
	defer e.flowMu.Unlock()
	e.flows.remove(flow)
	e.change(flow, time.Time{})
}

// change tells the front of a flow what is new; one that is not linked hears
// it when it is back. flowMu is held.
func (e *engine) change(flow sipmsg.Flow, until time.Time) {
	node := e.p.owner(flow)
	if node == "" && until.IsZero() {
		node = e.p.holder(flow.Local.Addr()) // which probes the connection
	}
	if f := e.p.links.front(node); f != nil && e.tellFlow(f, flow, until) != nil {
		e.p.count("link_full")
	}
}

// tellFlow tells a front until when a flow of its own belongs to the engine;
// the zero time ends that. flowMu is held.
func (e *engine) tellFlow(f *front, flow sipmsg.Flow, until time.Time) error {
	if flow.Protected() { // the front knows it by its set
		return nil
	}
	m := rpc.BindMsg{Flow: flow, Group: e.group.ID}
	if !until.IsZero() {
		m.Until, m.Sent = machine.Monotonic(until).UnixMilli(), time.Now().UnixMilli()
	}
	return f.Notify(rpc.Bind, rpc.Encode(m))
}

// tellFlows tells a front every flow that it holds, when it came, or holds more
// addresses now. It waits while the
// link is full, and ends with it.
func (e *engine) tellFlows(f *front) {
	e.tellSets(f)
	e.tellConnections(f)
	e.flowMu.Lock()
	own := e.flows.which(func(flow sipmsg.Flow) bool { return e.p.owner(flow) == f.node })
	e.flowMu.Unlock()
	for flow := range own {
		if !f.whenNotFull(func() error { return e.tellAgain(f, flow) }) {
			return
		}
	}
}

// whenNotFull calls notify once the link has room; false if the link has ended before.
func (f *front) whenNotFull(notify func() error) bool {
	for f.Queued() > flowBacklog || errors.Is(notify(), link.ErrFull) {
		select {
		case <-f.Done():
			return false
		case <-time.After(fullPause):
		}
	}
	return true
}

// tellAgain tells a flow if it is still bound.
func (e *engine) tellAgain(f *front, flow sipmsg.Flow) error {
	e.flowMu.Lock()
	defer e.flowMu.Unlock()
	until, ok := e.flows.get(flow)
	if !ok {
		return nil
	}
	return e.tellFlow(f, flow, until)
}
