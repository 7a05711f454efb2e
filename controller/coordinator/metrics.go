package coordinator

import (
	"github.com/prometheus/client_golang/prometheus"
)

// takeovers counts what this controller committed, and how long planned ones
// took, while it led.
type takeovers struct {
	total  *prometheus.CounterVec
	outage prometheus.Histogram
}

func newTakeovers() takeovers {
	return takeovers{
		prometheus.NewCounterVec(prometheus.CounterOpts{Name: "bellwether_takeovers_total", Help: "Takeovers that this node committed as leader, by reason."}, []string{"reason"}),
		prometheus.NewHistogram(prometheus.HistogramOpts{
			Name: "bellwether_planned_outage_seconds", Help: "Outage of a group during the planned takeovers that this node ran.",
			Buckets: []float64{.005, .01, .025, .05, .1, .25, .5, 1, 2.5},
		}),
	}
}

// Collectors returns the metrics of the takeovers that this node carried out.
func (o *Coordinator) Collectors() []prometheus.Collector {
	return []prometheus.Collector{o.counts.total, o.counts.outage}
}
