package frontproc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"bellwether/appliance/ops/backup"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/joining"
	"bellwether/appliance/trust/pki"
	"bellwether/appliance/trust/sipcert"
	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/hub"
	"bellwether/controller/mesh"
	"bellwether/controller/monitor/alarm"
	"bellwether/controller/state"
)

// certificates prepares what renews this node's certificate.
func (p *Process) certificates(dir string, m *mesh.Mesh) {
	caDir := identity.CADir(p.cfg.Node.DataDir)
	p.renewer = &joining.Renewer{
		Dir: dir, CADir: caDir, Node: p.cfg.Node.Name, Addresses: []netip.Addr{p.cfg.Cluster.Address.Addr()},
		Domain: p.cfg.SIP.Domain, Members: p.ctl.Membership().Get, Dial: m.Dial, Log: p.log, Witnesses: p.witnesses,
	}
}

// witnesses returns what the other nodes say about this one's clock and certificate.
func (p *Process) witnesses() joining.Witnesses {
	others := joining.Others(p.ctl.Membership().Get(), p.cfg.Node.Name)
	w := joining.Witnesses{None: len(others) == 0}
	w.Refused = slices.ContainsFunc(others, func(m joining.Member) bool { return p.mesh.Rejection(m.Name) != "" })
	w.Ahead, w.Heard = p.monitor.ClockAhead()
	return w
}

func (p *Process) caKey() joining.KeyCopy {
	return joining.KeyCopy{DataDir: p.cfg.Node.DataDir, Node: p.cfg.Node.Name, Cluster: p.ctl, Dial: p.mesh.Dial, Host: p.os, Log: p.log}
}

// serveJoins certifies nodes from when the CA key is here. A node that is removed deletes the key.
func (p *Process) serveJoins(ctx context.Context, m *mesh.Mesh) {
	caDir := identity.CADir(p.cfg.Node.DataDir)
	if p.caKey().Await(ctx) != nil {
		return
	}
	s := &joining.Server{
		Book: joining.Book{Dir: caDir}, Node: p.cfg.Node.Name, Cluster: p.ctl, Dial: m.Dial, Domain: p.cfg.SIP.Domain, Log: p.log,
	}
	p.joins.Store(s)
	s.Serve(ctx, m.HandleOpen(joining.Protocol))
	if errors.Is(context.Cause(ctx), consensus.ErrRemoved) {
		if err := p.caKey().Delete(context.WithoutCancel(ctx)); err != nil {
			p.log.Warn("delete the CA key", "err", err)
		}
	}
}

// markBegun remembers on disk that the cluster has begun, once it has.
func (p *Process) markBegun(ctx context.Context) {
	if _, err := p.ctl.Wait(ctx, func(s *state.State) bool { return s.ClusterID() != "" }); err != nil {
		return // this process ends
	}
	if err := identity.MarkBegun(p.cfg.Node.DataDir); err != nil {
		p.log.Error("mark the cluster as bootstrapped", "err", err)
	}
	if err := backup.KeyOf(p.ctl.State()).Save(p.cfg.Node.DataDir); err != nil {
		p.log.Error("write the backup key", "err", err)
	}
}

// agreedTime converts a time of this node to that of the others, if its clock is far off.
// The dates of certificates are judged by it.
func (p *Process) agreedTime(own time.Time) time.Time {
	if ahead, _ := p.monitor.ClockAhead(); ahead.Abs() > joining.HarmlessSkew {
		return own.Add(-ahead)
	}
	return own
}

// certificateAlarms tell of a certificate that was not renewed in time.
func (p *Process) certificateAlarms(now time.Time) []api.Alarm {
	now = p.agreedTime(now)
	out := append(p.ownCertificate(now), p.tlsAlarms(now)...)
	out = append(out, sipcert.Alarms(p.cfg.Node.Name, now, sipcert.OfFiles(p.cfg)...)...)
	for _, t := range p.ctl.State().Trunks() {
		out = append(out, sipcert.Alarms("", now, sipcert.OfTrunk(t)...)...)
	}
	for node, end := range p.hub.StaleCertificates(now) {
		out = append(out, alarm.CertificateNotRenewed.Alarm(node, node,
			fmt.Sprintf("node %s still uses a certificate that expires on %s", node, end.UTC().Format(time.DateTime))))
	}
	return out
}

func (p *Process) ownCertificate(now time.Time) []api.Alarm {
	node := p.cfg.Node.Name
	c, last, err := p.renewer.Status()
	why := ""
	if last != nil {
		why = ": " + last.Error()
	}
	var al api.Alarm
	switch {
	case err != nil:
		al = alarm.CertificateUnreadable.Alarm(node, node, err.Error())
	case c.Expired(now):
		al = alarm.CertificateExpired.Alarm(node, node, fmt.Sprintf("the certificate of node %s expired on %s%s", node, c.NotAfter.UTC().Format(time.DateTime), why))
	case c.Overdue(now):
		al = alarm.CertificateNotRenewed.Alarm(node, node, fmt.Sprintf("the certificate of node %s expires on %s and was not renewed%s", node, c.NotAfter.UTC().Format(time.DateTime), why))
	default:
		return nil
	}
	return []api.Alarm{al}
}

// certificateEnd returns when this node's certificate expires.
func (p *Process) certificateEnd() time.Time {
	own, _, _ := p.renewer.Status() // an alarm says what is wrong with it
	return own.NotAfter
}

// peerCertificate reads the certificate of a connection from another node.
func peerCertificate(conn net.Conn) hub.Certificate {
	c := pki.PeerCertificate(conn)
	if c.Node == "" {
		return hub.Certificate{}
	}
	return hub.Certificate{NotAfter: c.NotAfter, Stale: c.Stale}
}

var (
	descJoin    = prometheus.NewDesc("bellwether_join_requests_total", "Requests to join the cluster or to renew a certificate, by result.", []string{"result"}, nil)
	descCertEnd = prometheus.NewDesc("bellwether_certificate_end_seconds", "Expiry of this node's cluster certificate, as Unix time.", nil, nil)
)

// certificateCollector exports the metrics of joining and of this node's certificate.
type certificateCollector struct{ p *Process }

func (certificateCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- descJoin
	ch <- descCertEnd
}

func (c certificateCollector) Collect(ch chan<- prometheus.Metric) {
	if s := c.p.joins.Load(); s != nil {
		for result, n := range s.Results() {
			ch <- prometheus.MustNewConstMetric(descJoin, prometheus.CounterValue, float64(n), result)
		}
	}
	if cert, _, err := c.p.renewer.Status(); err == nil {
		ch <- prometheus.MustNewConstMetric(descCertEnd, prometheus.GaugeValue, float64(cert.NotAfter.Unix()))
	}
}
