package hub

import (
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
)

const (
	// holdSamples is for how many samples a late report is made up for by the previous one.
	holdSamples = 2
	// setupWindow is over how many samples the percentile of the call setup time is taken.
	setupWindow = 10
)

// increase is what a worker process counted during some time on its own clock.
type increase struct {
	traffic api.Traffic
	shed    uint64
	elapsed time.Duration
}

func (in increase) rate(n uint64) float64 {
	if in.elapsed <= 0 {
		return 0
	}
	return float64(n) / in.elapsed.Seconds()
}

// meter turns the reports of one worker process into rates. Reports and samples follow
// different clocks, so a sample may see two reports or none: each rate is taken over
// the time that the reports cover, not over that between samples.
type meter struct {
	pending increase // since the last sample
	last    increase // that of the last sample with a report
	missed  int      // samples since the last report
}

// add takes two successive reports, and the traffic between them.
func (m *meter) add(before, now rpc.LoadMsg, traffic api.Traffic) {
	addTraffic(&m.pending.traffic, traffic)
	for class, n := range now.Shed {
		m.pending.shed += n - min(n, before.Shed[class])
	}
	elapsed := now.Uptime - before.Uptime
	if elapsed <= 0 { // a rate is divided by it
		elapsed = time.Second
	}
	m.pending.elapsed += elapsed
}

// read returns the increase for the next sample; false: the process has stopped reporting.
func (m *meter) read() (increase, bool) {
	if m.pending.elapsed > 0 {
		*m = meter{last: m.pending}
	} else {
		m.missed++
	}
	return m.last, m.missed <= holdSamples
}

// history keeps the samples of the last minutes.
type history struct {
	samples []api.Sample               // the oldest first; never changed once they are here
	latest  time.Time                  // the highest time of any sample so far
	setups  [setupWindow]rpc.Histogram // by sample, the newest first
	active  map[state.GroupID]string   // the last active worker of each group; nil before a leader is known
}

// sample measures the cluster, once a second. loads are those of the linked groups.
func (w *Hub) sample(now time.Time, st *state.State, loads map[uint32]rpc.GroupLoad, quorum bool) {
	s := api.Sample{Time: now, Nodes: map[string]api.NodeSample{}, Loads: make(map[string]float64, len(loads))}
	for worker := range st.Workers() {
		if l, ok := loads[worker.Group]; ok {
			s.Loads[worker.ID] = l.Load
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, pr := range w.conns {
		if !pr.reported {
			continue
		}
		in, up := pr.meter.read()
		if !up {
			continue
		}
		s.Calls += in.rate(in.traffic.Calls)
		s.Registrations += in.rate(in.traffic.Registrations)
		s.Failures += in.rate(in.traffic.Failures)
		s.Nodes[pr.node] = api.NodeSample{
			CPU: pr.load.CPU, Executors: pr.load.Executors, DelayMS: milliseconds(pr.load.Delay), Shed: in.rate(in.shed),
		}
	}
	// Until then the state is that of the disk, and catching up would look like failovers.
	if quorum || w.history.active != nil {
		s.Failovers = w.history.failovers(st)
	}
	w.history.push(s)
	if w.sampled != nil {
		w.sampled(w.history.samples[len(w.history.samples)-1])
	}
}

// report takes the report of a worker process. w.mu is held.
func (w *Hub) report(pr *peer, m rpc.LoadMsg) {
	if pr.reported { // the first one has counts of an unknown time
		before := pr.counted
		served := m
		served.Groups = pr.served(m.Groups)
		traffic := trafficBetween(before, served, w.cfg.Controller.State())
		addTraffic(&w.traffic.total, traffic)
		pr.meter.add(before, m, traffic)
		w.history.setups[0].Add(m.Setups.Since(before.Setups))
	}
	pr.counted, pr.load, pr.reported, pr.reportedAt = m, m, true, time.Now()
	pr.load.Groups = pr.served(m.Groups)
}

// served returns the loads of the groups that the process serves; others are not its to report.
func (pr *peer) served(loads []rpc.GroupLoad) []rpc.GroupLoad {
	return slices.DeleteFunc(slices.Clone(loads), func(l rpc.GroupLoad) bool { return !slices.Contains(pr.groups, l.Group) })
}

// failovers counts the groups that have another active worker than at the last call.
func (h *history) failovers(st *state.State) (n int) {
	active := make(map[state.GroupID]string, len(h.active))
	for g := range st.Groups() {
		was := h.active[g.ID]
		if g.Serving == "" {
			active[g.ID] = was
			continue
		}
		if active[g.ID] = g.Serving; was != "" && was != g.Serving {
			n++
		}
	}
	h.active = active
	return n
}

// push completes a sample and keeps it.
func (h *history) push(s api.Sample) {
	var window rpc.Histogram
	for _, second := range h.setups {
		window.Add(second)
	}
	s.SetupP99MS = milliseconds(window.Quantile(0.99))
	copy(h.setups[1:], h.setups[:])
	h.setups[0] = rpc.Histogram{}

	s.Time = s.Time.Round(0) // clients know only the wall clock
	if s.Time.After(h.latest) {
		h.latest = s.Time
	}
	if len(h.samples) == api.HistoryLength {
		h.samples = slices.Delete(h.samples, 0, 1)
	}
	h.samples = append(h.samples, s)
}

// after returns the samples that were taken after the one with that time, whichever way
// the wall clock was set since; if none has it, the newest ones with a later time.
func (h *history) after(since time.Time) []api.Sample {
	first := slices.IndexFunc(h.samples, func(s api.Sample) bool { return s.Time.Equal(since) }) + 1
	if n := len(h.samples); first == 0 && n > 0 {
		// Such a time is of an expired sample from before the clock was set back.
		expired := since.After(h.samples[n-1].Time) && !since.After(h.latest)
		for first = n; first > 0 && (expired || h.samples[first-1].Time.After(since)); {
			first--
		}
	}
	return append([]api.Sample{}, h.samples[first:]...)
}

// History returns the samples after a time, see api.PathHistory. Their maps must not be changed.
func (w *Hub) History(since time.Time) api.History {
	w.mu.Lock()
	defer w.mu.Unlock()
	return api.History{Samples: w.history.after(since)}
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
