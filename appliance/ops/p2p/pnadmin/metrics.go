package pnadmin

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"bellwether/controller/admin"
	"bellwether/controller/monitor"
	"bellwether/cscf/ibcf/trunkstatus"
)

const (
	maxScrapes  = 4
	listenRetry = 10 * time.Second
)

// collector is an unchecked prometheus.Collector: trunks and PNs come and go.
type collector struct{ *Source }

func (collector) Describe(chan<- *prometheus.Desc) {}

func (c collector) Collect(ch chan<- prometheus.Metric) {
	st, _ := c.Status(context.Background()) // it never fails
	c.figures().Collect(ch, st)
}

// well returns nil while the PN's own trunks answer.
func (s *Source) well() error {
	if doubts := monitor.TrunkDoubts(s.pn.Trunks.Report(trunkstatus.Query{}).Trunks...); len(doubts) > 0 {
		return errors.New(doubts[0].Text)
	}
	return nil
}

// serveMetrics serves /metrics, /livez and /readyz until ctx ends. Phones are served also while the port is taken.
func (s *Source) serveMetrics(ctx context.Context) {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collector{s})
	serving := func() error { return ctx.Err() }
	routes := admin.Health(promhttp.HandlerFor(registry, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes}), serving, serving, s.well)
	network := "tcp"
	if s.cfg.Metrics.Addr().Is4() {
		network = "tcp4" // or 0.0.0.0 would include every IPv6 address
	}
	for logged := false; ; logged = true {
		l, err := s.cfg.Machine.Listen(net.ListenConfig{}, network, s.cfg.Metrics.String())
		if err == nil {
			err = admin.ServeHealth(ctx, l, routes, s.cfg.Log)
		}
		if err != nil && !logged {
			s.cfg.Log.Error("serve metrics; retrying", "err", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(listenRetry):
		}
	}
}
