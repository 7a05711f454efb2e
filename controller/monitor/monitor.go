// Package monitor watches a node and its cluster: it derives alarms from the
// cluster state and the reports of processes, exports metrics, and probes the
// service addresses and the way to the trunks.
//
// It repairs nothing, and changes the cluster state only to record incidents and to end the
// acknowledgement of an alarm that is over.
//
// Alarms live in memory, bounded; a front that restarts learns them from the
// other fronts.
package monitor

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/fitness"
	"bellwether/controller/front"
	"bellwether/controller/front/guard"
	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/mesh"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/monitor/archive"
	"bellwether/controller/monitor/cause"
	"bellwether/controller/monitor/notify"
	"bellwether/controller/vip"
)

// Config is what a Monitor uses.
type Config struct {
	Machine machine.Machine

	Node       string
	Probes     []netip.AddrPort // the node's own P-CSCF ports
	Streams    []netip.AddrPort // those of its ports to which phones connect
	Controller *consensus.Controller
	Mesh       *mesh.Mesh
	Front      *front.Front
	Guard      *guard.Guard
	Hub        *hub.Hub
	Addresses  *vip.Addresses
	Notify     *notify.Sender
	Fitness    *fitness.Tracker // of this front
	Relay      Relay            // may be nil
	Log        *slog.Logger

	Interfaces  Interfaces
	Interface   string // sip.interface
	ClusterAddr netip.Addr

	// Conditions returns the alarms that only others know of, such as those of certificates.
	Conditions func(now time.Time) []api.Alarm
	// OwnAlarms returns alarms that only this node can detect, and that all nodes show. It may be nil.
	OwnAlarms func() []api.Alarm
	// HookFailure returns why the machine's address hook is failing, or "".
	HookFailure func() string
	// MissedOpen returns the number of open missed web calls, or nil.
	MissedOpen func() *int
	// OldestMessage returns the time of the oldest open message as of the last MissedOpen, or zero.
	OldestMessage func() time.Time
	// Upgrading returns the node whose turn it is to restart for an upgrade, or "".
	Upgrading func() string
	// Renewed returns when each worker process last renewed its lease with this node.
	Renewed func() map[uint64]time.Time
	Files   Files
}

// Monitor keeps the alarms, the metrics and the readiness of a node.
type Monitor struct {
	voicemail voicemailStorage

	cfg        Config
	alarms     *alarms
	fronts     frontReports
	exits      exits
	links      []*serviceLink
	ports      []*servicePort
	unbound    string        // see readPorts
	unanswered atomic.Bool   // the other nodes lose their SIP probes of this one
	soon       chan struct{} // holds one: publish now
	elections  elections
	timeline   timeline
	history    *history
	samples    chan api.Sample // holds one

	hssRefusals   hssRefusals
	reachability  reachability
	addressAlarms addressAlarms
	trunks        trunkReport
	trunkReach    trunkReach
	access        accessCache
	webProxies    webProxies
}

// New returns a Monitor that learns through cfg.Hub what supervisors and the
// other fronts report.
func New(cfg Config) *Monitor {
	mon := &Monitor{cfg: cfg, alarms: newAlarms()}
	mon.trunkReach.wake = make(chan struct{}, 1)
	mon.history = &history{files: cfg.Files, log: cfg.Log, wake: make(chan struct{}, 1), archives: new(archive.Set)}
	mon.samples, mon.soon = make(chan api.Sample, 1), make(chan struct{}, 1)
	for _, entry := range cfg.Probes {
		if entry.Addr().IsLoopback() {
			continue
		}
		l := &serviceLink{addr: entry.Addr()}
		mon.links, mon.ports = append(mon.links, l), append(mon.ports, &servicePort{Port: fitness.Port{At: entry}, link: l})
		for _, at := range cfg.Streams {
			if at.Addr() == l.addr {
				mon.ports = append(mon.ports, &servicePort{Port: fitness.Port{At: at, Stream: true}, link: l})
			}
		}
	}
	cfg.Hub.OnSample(func(s api.Sample) {
		select {
		case mon.samples <- s:
		default:
		}
	})
	mon.followEvents()
	hub.Subscribe(cfg.Hub, hub.Supervisor, rpc.ChildExit, func(from hub.Peer, m rpc.ChildExitMsg) {
		if from.Node == cfg.Node {
			mon.exits.note(m, time.Now())
		}
		mon.Raise(alarm.ChildCrashed.Alarm(m.Child, from.Node, fmt.Sprintf("%s process of node %s exited (%s) at %s, restart %d",
			m.Child, from.Node, m.Reason, m.At.UTC().Format(time.DateTime), m.Restarts)), time.Now())
	})
	hub.Subscribe(cfg.Hub, hub.FrontProcess, rpc.Alarms, func(from hub.Peer, m rpc.AlarmsMsg) {
		if m.Fitness != nil {
			mon.fronts.set(from.Node, *m.Fitness, time.Now())
		}
		if m.Fitness != nil && len(m.Fitness.Tries) > 0 {
			mon.trunkReach.look()
		}
		mon.alarms.learn(m.Alarms)
		mon.addressAlarms.set(from.Node, m.Addresses, time.Now())
	})
	hub.Subscribe(cfg.Hub, hub.WorkerProcess, rpc.EmergencyCalls, mon.alarms.emergencyCalls)
	return mon
}

// Run works until ctx ends.
func (mon *Monitor) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { mon.cfg.Notify.Run(ctx) })
	wg.Go(func() { mon.endAcks(ctx) })
	wg.Go(func() { mon.record(ctx) })
	wg.Go(func() { mon.watchTrunks(ctx) })
	wg.Go(func() { mon.watchLinks(ctx) })
	wg.Go(func() { mon.pollTrunks(ctx) })
	wg.Go(func() { mon.pollWebProxies(ctx) })
	for {
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(time.Second):
		case <-mon.soon:
		}
		mon.publish(time.Now())
	}
}

// publish evaluates the alarms and sends them to the other fronts and to the
// operator's targets.
func (mon *Monitor) publish(now time.Time) {
	own := mon.ownAddressAlarms()
	mon.addressAlarms.set(mon.cfg.Node, own, now)
	mon.observe(mon.cfg.Controller.State(), now)
	mon.Evaluate(now)
	m := rpc.AlarmsMsg{Alarms: mon.alarms.known(), Addresses: own, Fitness: mon.ownFitness(), Spans: mon.timeline.spans(time.Now())}
	mon.cfg.Hub.TellFronts(rpc.Alarms, rpc.Encode(m))
	leader, _ := mon.cfg.Controller.Leader()
	mon.cfg.Notify.See(mon.cfg.Controller.State().ClusterID(), mon.Alarms(now), leader, mon.cfg.Hub.Fronts(), now)
}

func (mon *Monitor) publishSoon() {
	select {
	case mon.soon <- struct{}{}:
	default:
	}
}

// Raise records an event; its alarm stays for ten minutes.
func (mon *Monitor) Raise(al api.Alarm, now time.Time) { mon.alarms.raise(al, now) }

// Evaluate finds the conditions that hold now. Run does so each second.
func (mon *Monitor) Evaluate(now time.Time) { mon.alarms.hold(mon.conditions(now), now) }

// Alarms lists the events and the conditions last found, the worst first, each with its cause.
func (mon *Monitor) Alarms(now time.Time) []api.Alarm {
	st := mon.cfg.Controller.State()
	return cause.Correlate(withoutRemoved(st.Membership(), mon.alarms.current(now)), mon.timeline.facts(st, now))
}
