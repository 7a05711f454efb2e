package frontproc

import (
	"context"
	"fmt"
	"net"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"golang.org/x/sys/unix"

	"bellwether/controller/admin"
	"bellwether/controller/monitor"
	"bellwether/controller/vip"
)

// maxScrapes bounds concurrent scrapes; one more is answered 503.
const maxScrapes = 8

// serveMetrics opens metrics.listen and serves metrics and health checks until ctx ends.
func (p *Process) serveMetrics(ctx context.Context, wg *sync.WaitGroup) error {
	at, network := p.cfg.Metrics.Listen, "tcp"
	if !at.IsValid() {
		return nil
	}
	if at.Addr().Is4() {
		network = "tcp4" // or 0.0.0.0 would include every IPv6 address
	}
	l, err := p.os.Listen(net.ListenConfig{}, network, at.String())
	if err != nil {
		return fmt.Errorf("open the metrics port: %w", vip.ExplainBind("metrics.listen", err))
	}
	reg := prometheus.NewRegistry()
	reg.MustRegister(append(p.coordinator.Collectors(), p.monitor.Collector(), certificateCollector{p}, nodeCollector{p}, ipsecCollector{p}, p.hep)...)
	metrics := promhttp.HandlerFor(reg, promhttp.HandlerOpts{MaxRequestsInFlight: maxScrapes})
	live := func() error {
		p.probe(ctx) // in a process that hangs it does not return
		return nil
	}
	wg.Go(func() {
		if err := admin.ServeHealth(ctx, l, admin.Health(metrics, live, p.monitor.Ready, p.monitor.Well), p.log); err != nil {
			p.log.Error("serve metrics", "err", err)
		}
	})
	return nil
}

var descTLSEnd = prometheus.NewDesc("bellwether_tls_certificate_end_seconds", "Expiry of this node's certificate for SIP over TLS, as Unix time; absent without one.", nil, nil)

// nodeCollector exports the version, the disk and the TLS certificate of this node.
type nodeCollector struct{ p *Process }

func (nodeCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{monitor.DescInfo, monitor.DescDiskFree, monitor.DescDiskSize, descTLSEnd, descOffloadUp} {
		ch <- d
	}
}

func (c nodeCollector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	gauge(monitor.DescInfo, 1, c.p.cfg.Node.Name, c.p.version)
	c.p.collectOffload(ch)
	var fs unix.Statfs_t
	if unix.Statfs(c.p.cfg.Node.DataDir, &fs) == nil {
		gauge(monitor.DescDiskFree, float64(fs.Bavail)*float64(fs.Bsize))
		gauge(monitor.DescDiskSize, float64(fs.Blocks)*float64(fs.Bsize))
	}
	if c.p.sipcert != nil {
		if cert, _ := c.p.sipcert.Status(); cert != nil { // errors raise an alarm
			gauge(descTLSEnd, float64(cert.NotAfter.Unix()))
		}
	}
}
