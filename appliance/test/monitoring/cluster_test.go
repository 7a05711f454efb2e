//go:build integration || soak

package monitoring

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/cscf/hss/digest"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const domain = "ims.test"

// mayBeEmpty are the queries that show only what went wrong, or a web call in progress.
var mayBeEmpty = regexp.MustCompile(`_(dropped_total|front_refused_total|webcall_mos)\{.*> 0$`)

func TestPrometheusMonitorsACluster(t *testing.T) {
	t.Parallel()
	host := loopback.Network()
	spec := localcluster.Spec{Domain: domain, PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9400}
	var targets []netip.AddrPort
	setup := []string{
		"tls: {certificate: built-in}",
		fmt.Sprintf("webcall: {server: %s, domain: %s, user: web, password: %s, register: true}", host(1), domain, e2e.Password),
	}
	for i, workers := range [][]string{{"p1", "i1", "s1", "w1"}, {"p2", "i2", "w2"}, {"s2"}} {
		n := localcluster.NodeSpec{Name: fmt.Sprint("n", i+1), Address: host(i + 1), Workers: workers, Setup: setup}
		spec.Nodes, targets = append(spec.Nodes, n), append(targets, netip.AddrPortFrom(n.Address, spec.PortHTTP))
	}
	e2e.Binary(t)
	prom := startPrometheus(t, netip.AddrPortFrom(host(9), 9090), targets)
	c := e2e.Start(t, spec)
	n1 := c.Node("n1")
	subscribe(t, n1, "web")
	alice := register(t, n1, host(10), "alice")
	register(t, n1, host(10), "bob")
	call := func() error {
		r, err := alice.Call(t.Context(), "sip:bob@"+domain, phone.CallOptions{Hold: time.Millisecond})
		if err == nil && r.Status != 200 {
			err = fmt.Errorf("the call got %d", r.Status)
		}
		return err
	}

	t.Run("the history has calls and their setup time", func(t *testing.T) {
		eventually.NoError(t, soak.HangTimeout, func() error {
			if err := call(); err != nil {
				return err
			}
			h, err := n1.Admin.History(t.Context(), time.Time{})
			if !slices.ContainsFunc(h.Samples, func(s api.Sample) bool { return s.Calls > 0 && s.SetupP99MS > 0 && len(s.Nodes) == 3 }) {
				return errors.Join(err, fmt.Errorf("the history is %+v", h))
			}
			return nil
		})
	})

	t.Run("Prometheus sees calls", func(t *testing.T) {
		prom.await(t, "count(bellwether_call_setup_seconds_count) == 9") // three nodes, as seen by each
		// A call during a failover is not counted, so the call is repeated.
		eventually.NoError(t, 2*soak.HangTimeout, func() error {
			if err := call(); err != nil {
				return err
			}
			if values, err := prom.values("increase(bellwether_call_setup_seconds_count[5m]) > 0"); len(values) == 0 {
				return errors.Join(err, errors.New("no call is counted"))
			}
			return nil
		})
	})

	t.Run("a crash fires an alert", func(t *testing.T) {
		prom.await(t, `min(bellwether_group_synced * bellwether_group_at_home) == 1`)
		c.Node("n3").Kill()
		for _, q := range readDashboard(t).Annotations.List { // at once: it looks back only a minute
			prom.await(t, q.Expr)
		}
		prom.await(t, `ALERTS{alertname="BellwetherFailover", alertstate="pending", severity="warning"}`)
		prom.await(t, `ALERTS{alertname="BellwetherNodeDown", node="n3"}`)
		prom.await(t, `bellwether_alarm{code="node_down", subject="n3", severity="critical"}`)
	})

	t.Run("the dashboard has data", func(t *testing.T) {
		var queries []query
		for _, p := range readDashboard(t).Panels {
			queries = append(queries, p.Targets...)
		}
		for _, q := range queries {
			if mayBeEmpty.MatchString(q.Expr) {
				_, err := prom.values(q.Expr)
				must(t, err)
			} else {
				prom.await(t, q.Expr)
			}
		}
	})

	t.Run("the metrics are valid and documented", func(t *testing.T) {
		page, err := get(n1.HTTP() + "/metrics")
		must(t, err)
		promtool(t, page, "check", "metrics")
		manual := read(t, manualFile)
		for _, m := range regexp.MustCompile(`# TYPE bellwether_(\w+)`).FindAllStringSubmatch(page, -1) {
			if !strings.Contains(manual, "`"+m[1]+"`") && !strings.Contains(manual, "`"+m[1]+"{") {
				t.Errorf("bellwether_%s is not in the manual", m[1])
			}
		}
	})

	t.Run("the rules and the dashboard name metrics that exist", func(t *testing.T) {
		for _, name := range regexp.MustCompile(`bellwether_\w+`).FindAllString(read(t, rulesFile)+read(t, dashboardFile), -1) {
			// A worker process has no series for a cause before it drops a message for it.
			if name != "bellwether_worker_dropped_total" && name != "bellwether_ring_cut_off" { // the latter is a PN's
				prom.await(t, "count_over_time("+name+"[10m])")
			}
		}
	})

	// This is last: the rule waits a minute.
	if soak.Enabled {
		prom.await(t, `ALERTS{alertname="BellwetherNodeDown", node="n3", alertstate="firing"}`)
	}
}

func subscribe(t *testing.T, n *localcluster.Node, user string) (impi string) {
	t.Helper()
	impi = user + "@" + domain
	s := api.NewSubscriber{IMPI: impi, Realm: domain, Identities: []api.Identity{{URI: "sip:" + impi}}}
	s.HA1.MD5 = digest.HA1(digest.MD5, impi, domain, e2e.Password)
	eventually.NoError(t, soak.HangTimeout, func() error { return n.Admin.AddSubscriber(t.Context(), s, true) })
	return impi
}

// register adds a subscriber and registers a phone for it.
func register(t *testing.T, n *localcluster.Node, ip netip.Addr, user string) *phone.Phone {
	t.Helper()
	impi := subscribe(t, n, user)
	p, err := phone.New(phone.Config{AOR: "sip:" + impi, Password: e2e.Password, Domain: domain, Proxy: n.P(), LocalIP: ip, Quiet: true})
	must(t, err)
	t.Cleanup(p.Close)
	eventually.NoError(t, soak.HangTimeout, func() error { return p.Register(t.Context()) })
	return p
}
