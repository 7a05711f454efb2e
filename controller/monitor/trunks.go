package monitor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"bellwether/controller/api"
	"bellwether/controller/machine/cadence"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/role"
)

const (
	trunkTimeout  = 2 * time.Second
	trunkInterval = 2 * time.Second
	// trunkMaxAge lets alarms and metrics outlast a few lost queries.
	trunkMaxAge = 10 * time.Second
)

// trunkReport is the latest report of the trunks' worker.
type trunkReport struct {
	mu     sync.Mutex
	report trunkstatus.Report
	at     time.Time
}

func (t *trunkReport) set(report trunkstatus.Report, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.report, t.at = report, now
}

func (t *trunkReport) get(now time.Time) trunkstatus.Report {
	t.mu.Lock()
	defer t.mu.Unlock()
	if now.Sub(t.at) > trunkMaxAge {
		return trunkstatus.Report{}
	}
	return t.report
}

// Trunks queries the worker that runs the trunks. Without trunks it sends nothing.
func (mon *Monitor) Trunks(ctx context.Context, q trunkstatus.Query) (trunkstatus.Report, error) {
	if g, _ := mon.cfg.Controller.State().TrunkGroup(); g.Serving == "" { // lists must stay quick
		return mon.queryTrunks(ctx, role.AskOnce, q)
	}
	return mon.queryTrunks(ctx, role.Ask, q)
}

// LastTrunkReport returns the latest answer to Trunks or to a poll, without waiting.
func (mon *Monitor) LastTrunkReport(now time.Time) trunkstatus.Report { return mon.trunks.get(now) }

func (mon *Monitor) queryTrunks(ctx context.Context, ask role.Asker[trunkstatus.Query, trunkstatus.Report], q trunkstatus.Query) (report trunkstatus.Report, err error) {
	st := mon.cfg.Controller.State()
	if len(st.Trunks()) == 0 {
		return report, nil
	}
	g, ok := st.TrunkGroup()
	if !ok {
		return report, errors.New("the cluster has no P-CSCF to run the trunks")
	}
	ctx, cancel := context.WithTimeout(ctx, trunkTimeout)
	defer cancel()
	report, err = ask(ctx, mon.cfg.Hub.Role(g.ID), trunkstatus.ReportQuery, q)
	if err != nil {
		return trunkstatus.Report{}, fmt.Errorf("worker %s, which runs the trunks, did not answer: %w", g.Home, err)
	}
	mon.trunks.set(report, time.Now())
	return report, nil
}

func (mon *Monitor) pollTrunks(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-cadence.After(trunkInterval):
		}
		_, _ = mon.queryTrunks(ctx, role.AskOnce, trunkstatus.Query{}) // the last report stays for trunkMaxAge
		mon.lookUpRoutes(ctx)
	}
}

func trunkAlarms(st *state.State, report trunkstatus.Report) (out []api.Alarm) {
	g, _ := st.TrunkGroup()
	w, _ := st.Worker(g.Home)
	report.Trunks = slices.DeleteFunc(slices.Clone(report.Trunks), func(t trunkstatus.Trunk) bool {
		_, exists := st.Trunk(t.Name)
		return !exists
	})
	return reportedTrunkAlarms(w.Node, report, st.Number(state.BurstSetting, state.DefaultBurst))
}

func reportedTrunkAlarms(node string, report trunkstatus.Report, limit int) (out []api.Alarm) {
	for _, t := range report.Trunks {
		if t.State == trunkstatus.Down {
			out = append(out, alarm.TrunkDown.Alarm(t.Name, node, fmt.Sprintf("trunk %s is down: %s", t.Name, t.Cause)))
		}
	}
	total, top := internationalCalls(report)
	if limit > 0 && total >= limit {
		out = append(out, alarm.InternationalBurst.Alarm("", node, fmt.Sprintf("%d international calls within %.0f minutes, %d of them by %s",
			total, trunkstatus.BurstWindow.Minutes(), report.International[top], top)))
	}
	return out
}

// internationalCalls returns the recent calls, and the caller with the most.
func internationalCalls(report trunkstatus.Report) (total int, top string) {
	for caller, n := range report.International {
		total += n
		if most := report.International[top]; n > most || n == most && caller < top {
			top = caller
		}
	}
	return total, top
}

var (
	descTrunkUp       = prometheus.NewDesc("bellwether_trunk_up", "1 while a trunk is up; 0 also if its state is unknown.", []string{"trunk"}, nil)
	descTrunkActive   = prometheus.NewDesc("bellwether_trunk_active_calls", "Ringing and established calls on a trunk.", []string{"trunk"}, nil)
	descTrunkCalls    = prometheus.NewDesc("bellwether_trunk_calls_total", "Calls over a trunk.", []string{"trunk", "direction"}, nil)
	descTrunkFailed   = prometheus.NewDesc("bellwether_trunk_failed_total", "Outgoing calls that a trunk could not carry.", []string{"trunk"}, nil)
	descInternational = prometheus.NewDesc("bellwether_trunk_international_calls", "International calls attempted in the last 10 minutes.", nil, nil)
)

func collectTrunks(ch chan<- prometheus.Metric, st *state.State, report trunkstatus.Report) {
	var names []string
	for _, t := range st.Trunks() {
		names = append(names, t.Name)
	}
	collectReportedTrunks(ch, names, report)
}

func collectReportedTrunks(ch chan<- prometheus.Metric, names []string, report trunkstatus.Report) {
	up := map[string]bool{}
	for _, t := range report.Trunks {
		up[t.Name] = t.State == trunkstatus.Up
		ch <- prometheus.MustNewConstMetric(descTrunkActive, prometheus.GaugeValue, float64(t.Calls), t.Name)
		ch <- prometheus.MustNewConstMetric(descTrunkCalls, prometheus.CounterValue, float64(t.Incoming), t.Name, "incoming")
		ch <- prometheus.MustNewConstMetric(descTrunkCalls, prometheus.CounterValue, float64(t.Outgoing), t.Name, "outgoing")
		ch <- prometheus.MustNewConstMetric(descTrunkFailed, prometheus.CounterValue, float64(t.Failed), t.Name)
	}
	for _, name := range names {
		ch <- prometheus.MustNewConstMetric(descTrunkUp, prometheus.GaugeValue, number(up[name]), name)
	}
	if total, _ := internationalCalls(report); len(report.Trunks) > 0 {
		ch <- prometheus.MustNewConstMetric(descInternational, prometheus.GaugeValue, float64(total))
	}
}
