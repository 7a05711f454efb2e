package monitor

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"bellwether/controller/api"
	"bellwether/controller/hub"
	"bellwether/controller/link/rpc"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("bellwether_"+name, help, labels, nil)
}

var (
	descNodeUp        = desc("node_up", "1 while a node is connected to this node.", "node")
	descServed        = desc("group_served", "1 while a worker's group has an active worker that is connected and holds a lease.", "worker", "kind")
	descStandby       = desc("group_standby", "1 while a standby is assigned to a worker's group, in sync or not.", "worker", "kind")
	descSpread        = desc("spread_remaining_users", "Users who have yet to move to new workers of a kind.", "kind")
	descActiveCalls   = desc("calls_active", "Ringing and established calls in the cluster, each counted once.")
	descStartedCalls  = desc("calls_started_total", "Calls started in the cluster.")
	descRegistrations = desc("registrations_total", "REGISTER requests accepted in the cluster.")
	descFailures      = desc("request_failures_total", "Requests from phones that a P-CSCF of the cluster answered with 408 or 5xx.")
	descResponses     = desc("responses_total", "Final responses of a node's P-CSCFs to phones, by class. 4xx includes challenges.", "node", "class")
	descSetup         = desc("call_setup_seconds", "Call setup time at a node's P-CSCFs: from the INVITE to the first 18x or 2xx (RFC 6076 session request delay).", "node")
	descAlarm         = desc("alarm", "1 for each active alarm.", "code", "subject", "node", "severity", "acknowledged")
)

// sink receives the metrics of one scrape.
type sink chan<- prometheus.Metric

func (s sink) gauge(d *prometheus.Desc, v float64, labels ...string) {
	s <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
}

func (s sink) counter(d *prometheus.Desc, n uint64, labels ...string) {
	s <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), labels...)
}

// collectCluster sends the health and the traffic of the cluster, as this node sees them.
func (mon *Monitor) collectCluster(s sink, st *state.State, seen hub.Picture) {
	for _, node := range mon.members() {
		s.gauge(descNodeUp, number(seen.Nodes[node]), node)
	}
	collectFitness(s, mon.Fitness(seen))
	for w := range st.Workers() {
		g, _ := st.Group(w.Group)
		l, connected := seen.Loads[w.Group]
		group := api.Worker{ID: w.ID, Serving: g.Serving, Connected: connected, Silent: l.Silent}
		s.gauge(descServed, number(group.State() != api.StateNoService), w.ID, string(w.Kind))
		if w.Kind.Is(state.Replicated) {
			s.gauge(descStandby, number(g.Standby() != ""), w.ID, string(w.Kind))
		}
	}
	for _, k := range state.KindsWith(state.Assigned) {
		s.gauge(descSpread, float64(st.Spread(k).Remaining()), string(k))
	}
	collectMembers(s, st, mon.cfg.Controller.Members())
	collectTraffic(s, seen)
	now := time.Now()
	mon.voicemail.collect(s, st, seen, now)
	alarms := mon.Alarms(now)
	collectAlarms(s, st, alarms)
	mon.collectSuppressed(s, st, alarms, now)
}

func collectTraffic(s sink, seen hub.Picture) {
	active := 0
	for _, l := range seen.Loads {
		active += l.Begun
	}
	s.gauge(descActiveCalls, float64(active))
	s.counter(descStartedCalls, seen.Traffic.Calls)
	s.counter(descRegistrations, seen.Traffic.Registrations)
	s.counter(descFailures, seen.Traffic.Failures)
	for node, r := range seen.Reports {
		if r.Uptime == 0 { // no report yet: zeros would look like a counter reset
			continue
		}
		for i, n := range r.Responses {
			s.counter(descResponses, n, node, fmt.Sprintf("%dxx", i+2))
		}
		buckets, below := make(map[float64]uint64, len(rpc.SetupBounds)), uint64(0)
		for i, bound := range rpc.SetupBounds {
			below += r.Setups.Counts[i]
			buckets[bound.Seconds()] = below
		}
		s <- prometheus.MustNewConstHistogram(descSetup, r.Setups.Count(), r.Setups.Sum.Seconds(), buckets, node)
	}
}

func collectAlarms(s sink, st *state.State, alarms []api.Alarm) {
	collectAlarmList(s, alarms, func(al api.Alarm) bool {
		_, acknowledged := st.Ack(alarm.Key(al))
		return acknowledged
	})
}

func collectAlarmList(s sink, alarms []api.Alarm, acknowledged func(api.Alarm) bool) {
	sent := map[string]bool{} // a duplicate series would fail the whole scrape
	for _, al := range alarms {
		key := alarm.Key(al)
		if sent[key] {
			continue
		}
		sent[key] = true
		code, subject, _ := strings.Cut(al.Code, ":")
		s.gauge(descAlarm, 1, code, subject, al.Node, al.Severity, strconv.FormatBool(acknowledged(al)))
	}
}
