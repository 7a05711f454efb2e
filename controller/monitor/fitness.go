package monitor

import (
	"maps"
	"sync"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/fitness"
	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor/alarm"
)

// troubleFor is how long what another front says each second counts.
const troubleFor = 4 * time.Second

// frontReports is what the other fronts have lately said of their nodes.
type frontReports struct {
	mu   sync.Mutex
	said map[string]frontReport // by node
}

type frontReport struct {
	rpc.FitnessMsg
	received time.Time
}

func (f *frontReports) set(node string, m rpc.FitnessMsg, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.said == nil {
		f.said = map[string]frontReport{}
	}
	f.said[node] = frontReport{m, now}
}

func (f *frontReports) recent(now time.Time) map[string]frontReport {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.said, func(_ string, r frontReport) bool { return now.Sub(r.received) > troubleFor })
	return maps.Clone(f.said)
}

// ownFitness is what this front tells the others.
func (mon *Monitor) ownFitness() *rpc.FitnessMsg {
	clock := mon.readClocks(time.Now())
	m := &rpc.FitnessMsg{Report: mon.cfg.Fitness.Report(), Clock: clock, Probes: mon.reachability.probes(), Tries: mon.trunkReach.tries()}
	if b := DescribeBacklog(mon.cfg.Front.Backlog()); b != nil {
		m.Waiting, m.WaitedMS = b.Waiting, b.LongestMS
	}
	for _, l := range mon.links {
		if said := l.said.Load(); said != nil {
			m.Links = append(m.Links, *said)
		}
	}
	for _, p := range mon.ports {
		if probed := p.probed.Load(); probed != nil {
			m.Ports = append(m.Ports, *probed)
		}
	}
	return m
}

// exits are the last ones of this node's processes.
type exits struct {
	mu   sync.Mutex
	last map[fitness.Part]exit
}

type exit struct {
	number int
	at     time.Time
}

func (e *exits) note(m rpc.ChildExitMsg, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.last == nil {
		e.last = map[fitness.Part]exit{}
	}
	if part := fitness.Part(m.Child); part == fitness.Front || part == fitness.Worker {
		e.last[part] = exit{m.Restarts, now}
	}
}

// readProcesses judges this node's worker process, and the exits of both.
func (mon *Monitor) readProcesses() {
	mon.exits.mu.Lock()
	defer mon.exits.mu.Unlock()
	for _, r := range []fitness.ProcessReading{{Process: fitness.Front}, {Process: fitness.Worker, Silence: mon.cfg.Hub.OwnWorkerSilence()}} {
		last := mon.exits.last[r.Process]
		r.Exits, r.Ago = last.number, time.Since(last.at)
		mon.cfg.Fitness.Observe(mon.cfg.Machine.Now(), r)
	}
}

// restarted reports whether this front has just replaced one that exited.
func (mon *Monitor) restarted() bool {
	mon.exits.mu.Lock()
	defer mon.exits.mu.Unlock()
	return time.Since(mon.exits.last[fitness.Front].at) < restartedFor
}

// Fitness returns that of each node from which this one has a recent report.
func (mon *Monitor) Fitness(seen hub.Picture) map[string]fitness.Report {
	all := map[string]fitness.Report{mon.cfg.Node: mon.cfg.Fitness.Report()}
	for node, r := range mon.fronts.recent(time.Now()) {
		if seen.Nodes[node] {
			all[node] = r.Report
		}
	}
	for node, load := range seen.Reports {
		all[node] = fitness.Merge(all[node], load.Fitness)
	}
	return all
}

// fitnessAlarms returns one alarm for each faulty part of a node.
func fitnessAlarms(reports map[string]fitness.Report) (out []api.Alarm) {
	for node, r := range reports {
		for _, part := range fitness.Parts {
			f := r.Worst(part)
			if part == fitness.Disk {
				f.Text += r.Disk.String()
			}
			if d, ok := alarm.Find(f.Code); ok {
				out = append(out, d.Alarm(node, node, f.Text))
			}
		}
	}
	return out
}

// Describe returns a report as the admin API shows it.
func Describe(r fitness.Report) *api.Fitness {
	out := &api.Fitness{Level: r.Level().String(), SyncMS: r.SyncTime.Milliseconds(), ClockOffsetMS: r.ClockOffset.Milliseconds()}
	for _, f := range r.Findings {
		if !f.Pending {
			out.Faults = append(out.Faults, api.Fault{Part: string(f.Part), Level: f.Level.String(), Alarm: f.Code, Text: f.Text})
		}
	}
	return out
}

var (
	descFitness     = desc("node_fitness", "How well a part of a node works: 0 ok, 1 warning, 2 degraded, 3 failed.", "node", "part")
	descSyncTime    = desc("node_disk_sync_seconds", "How long a node's disk has lately taken to sync.", "node")
	descClockOffset = desc("node_clock_offset_seconds", "How far a node's clock is ahead of those of the other nodes.", "node")
)

func collectFitness(s sink, reports map[string]fitness.Report) {
	for node, r := range reports {
		for _, part := range fitness.Parts {
			s.gauge(descFitness, float64(r.Level(part)), node, string(part))
		}
		s.gauge(descSyncTime, r.SyncTime.Seconds(), node)
		s.gauge(descClockOffset, r.ClockOffset.Seconds(), node)
	}
}
