package coordinator

import (
	"github.com/prometheus/client_golang/prometheus"

	"bellwether/controller/state"
)

// takeovers counts what this controller committed, and how long planned ones
// took, while it led.
type takeovers struct {
	total  *prometheus.CounterVec
	outage prometheus.Histogram
}

func newTakeovers() takeovers {
	t := takeovers{
		prometheus.NewCounterVec(prometheus.CounterOpts{Name: "bellwether_takeovers_total", Help: "Failovers committed by this node as the leader, by reason."}, []string{"reason"}),
		prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "bellwether_planned_outage_seconds", Help: "Outage of a group during a planned failover run by this node.",
			Buckets: []float64{.005, .01, .025, .05, .1, .25, .5, 1, 2.5},
		}),
	}
	for _, reason := range state.Reasons { // increase() misses the first count of a series that is new
		t.total.WithLabelValues(string(reason))
	}
	return t
}

// Collectors returns the metrics of the takeovers that this node carried out.
func (o *Coordinator) Collectors() []prometheus.Collector {
	return []prometheus.Collector{o.counts.total, o.counts.outage}
}
