package hep

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"
)

// Reason says why a message was dropped.
type Reason int

// The reasons.
const (
	Disconnected Reason = iota // there was no connection, or it ended before the message was written
	QueueFull                  // the collector reads too slowly
	TooLarge                   // the message does not fit into a packet
	reasons
)

// String is the reason as a metric's label.
func (r Reason) String() string {
	return [reasons]string{"disconnected", "queue-full", "too-large"}[r]
}

type counters struct {
	sent    atomic.Uint64
	dropped [reasons]atomic.Uint64
}

func (c *counters) drop(r Reason, n int) { c.dropped[r].Add(uint64(n)) }

// Stats counts messages since New.
type Stats struct {
	Sent    uint64 // written to the socket
	Dropped [reasons]uint64
}

// Stats returns the counters.
func (e *Exporter) Stats() Stats {
	s := Stats{Sent: e.count.sent.Load()}
	for r := range reasons {
		s.Dropped[r] = e.count.dropped[r].Load()
	}
	return s
}

var (
	descSent    = prometheus.NewDesc("bellwether_hep_sent_total", "SIP messages that this node sent to the HEP collector.", nil, nil)
	descDropped = prometheus.NewDesc("bellwether_hep_dropped_total", "SIP messages that this node could not send to the HEP collector, by reason.", []string{"reason"}, nil)
)

// Describe implements prometheus.Collector.
func (e *Exporter) Describe(ch chan<- *prometheus.Desc) { prometheus.DescribeByCollect(e, ch) }

// Collect implements prometheus.Collector.
func (e *Exporter) Collect(ch chan<- prometheus.Metric) {
	s := e.Stats()
	ch <- prometheus.MustNewConstMetric(descSent, prometheus.CounterValue, float64(s.Sent))
	for r := range reasons {
		ch <- prometheus.MustNewConstMetric(descDropped, prometheus.CounterValue, float64(s.Dropped[r]), r.String())
	}
}
