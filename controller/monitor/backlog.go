package monitor

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"bellwether/controller/api"
	"bellwether/cscf/eventrouter/admission/backlog"
)

var (
	descBacklog        = prometheus.NewDesc("bellwether_backlog_requests", "REGISTER and SUBSCRIBE requests that wait to be admitted at this node.", nil, nil)
	descBacklogBytes   = prometheus.NewDesc("bellwether_backlog_bytes", "Memory of the requests in the backlog.", nil, nil)
	descBacklogWait    = prometheus.NewDesc("bellwether_backlog_wait_seconds", "How long the oldest request in the backlog has waited.", nil, nil)
	descBacklogDelayed = prometheus.NewDesc("bellwether_backlog_delayed_total", "Requests that had to wait in the backlog.", nil, nil)
	descBacklogRefused = prometheus.NewDesc("bellwether_backlog_refused_total", "Requests answered 503, because they found no room in the backlog or waited for too long.", nil, nil)
	descWindowUsed     = prometheus.NewDesc("bellwether_backlog_window_used", "Registrations and subscriptions in progress that this node has admitted.", nil, nil)
	descWindow         = prometheus.NewDesc("bellwether_backlog_window", "How many registrations and subscriptions this node lets be in progress now.", nil, nil)
)

func collectBacklog(s sink, b backlog.Stats) {
	s.gauge(descBacklog, float64(b.Waiting))
	s.gauge(descBacklogBytes, float64(b.Bytes))
	s.gauge(descBacklogWait, b.Longest.Seconds())
	s.counter(descBacklogDelayed, b.Delayed)
	s.counter(descBacklogRefused, b.Refused)
	s.gauge(descWindowUsed, float64(b.InProgress))
	s.gauge(descWindow, float64(b.Window))
}

// DescribeBacklog returns a node's backlog, or nil while nobody has waited for a second.
func DescribeBacklog(b backlog.Stats) *api.Backlog {
	if b.Longest < time.Second {
		return nil
	}
	return &api.Backlog{Waiting: b.Waiting, LongestMS: b.Longest.Milliseconds()}
}

// Backlog returns that of all nodes, or nil.
func (mon *Monitor) Backlog(now time.Time) *api.Backlog {
	all := DescribeBacklog(mon.cfg.Front.Backlog())
	for _, r := range mon.fronts.recent(now) {
		if r.Waiting > 0 {
			all = all.With(&api.Backlog{Waiting: r.Waiting, LongestMS: r.WaitedMS})
		}
	}
	return all
}
