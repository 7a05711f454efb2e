//go:build soak

package chaos

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/soak"
)

// departures are the ways in which a node leaves its connections.
var departures = []struct {
	name  string
	fault func(b *bed, node int) fault
}{{"unplug", (*bed).unplug}, {"kill", (*bed).crashNode}, {"stop", (*bed).stopNode}}

// crashNode kills the processes of a node. Its kernel lives on, with the service addresses.
func (b *bed) crashNode(i int) fault {
	n := b.Nodes[i]
	return one("node crashed", "processes of "+n.Name+" killed", func(context.Context) error { n.Kill(); return nil },
		func(context.Context) error { return n.Start() })
}

func (b *bed) stopNode(i int) fault {
	n := b.Nodes[i]
	return one("node stopped", "node "+n.Name+" stopped", func(context.Context) error { return n.Stop() },
		func(context.Context) error { return n.Start() })
}

// Each phone comes back by itself and gets its BYE, with the default settings.
func TestEveryHabitOutlastsItsNode(t *testing.T) {
	for _, d := range departures {
		t.Run(d.name, func(t *testing.T) {
			b := start(t, small)
			b.addStreams(soak.Seed(t), phone.Habits()...)
			b.suffer(d.fault(b, 1))
		})
	}
}

const (
	redialGoal = 20 * time.Second
	// firstDialEvery keeps the first registrations below flood.connections.
	firstDialEvery = 11 * time.Millisecond
	// calledAfter is how many of the phones are called once all are back.
	calledAfter = 100
)

// BenchmarkRedial has CHAOS_PHONES (5,000) phones on TLS behind one address, all at one service
// address, with the default flood limits. Its holder leaves, and they redial as soon as they know.
// -benchtime 20x gives 20 faults of each kind.
func BenchmarkRedial(b *testing.B) {
	o := openOffice(b, int(number(b, "CHAOS_PHONES", 5000)))
	for _, d := range departures {
		b.Run(d.name, func(b *testing.B) {
			o.TB = b
			var took []time.Duration
			for b.Loop() {
				took = append(took, o.redial(d.fault(o.bed, o.holder())))
			}
			slices.Sort(took)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(took[(len(took)-1)/2].Seconds(), "s-median")
			b.ReportMetric(took[len(took)-1].Seconds(), "s-max")
		})
	}
}

// office is a cluster with many phones behind one NAT.
type office struct {
	*bed
	aors   []string
	caller *phone.Phone

	mu       sync.Mutex
	back     map[string]time.Time // since the fault
	refusals []error
}

func (o *office) must(err error) {
	if o.Helper(); err != nil {
		o.Fatal(err)
	}
}

func openOffice(b *testing.B, phones int) *office {
	spec := clusterSpec("", "")
	spec.Flood = nil
	o := &office{bed: &bed{TB: b}, back: map[string]time.Time{}}
	for i := range nodes {
		spec.Nodes = append(spec.Nodes, nodeSpec(i))
		o.must(forgetServices(&localcluster.Node{NodeSpec: nodeSpec(i)}))
	}
	o.Cluster = e2e.Start(b, spec)
	b.Cleanup(func() { keepLogs(b, o.Nodes) })
	admin, users := o.Nodes[0].Admin, crowd.Config{Domain: domain, Password: password}
	for name, value := range map[string]string{"ha.takeovers_per_hour": "1000", "ha.giveback": "manual"} {
		_, err := admin.Set(b.Context(), name, value)
		o.must(err)
	}
	for i := range max(phones, 1) + 1 {
		users.Users = append(users.Users, fmt.Sprint("office", i))
	}
	_, err := admin.ImportSubscribers(b.Context(), users.Subscribers())
	o.must(err)
	var g errgroup.Group
	g.SetLimit(100)
	pace := time.Tick(firstDialEvery)
	for _, user := range users.Users {
		p := o.open(user)
		<-pace
		g.Go(func() error { return p.Register(b.Context()) })
	}
	o.must(g.Wait())
	return o
}

// open makes the first user the caller, on UDP.
func (o *office) open(user string) *phone.Phone {
	cfg := phone.Config{
		AOR: "sip:" + user + "@" + domain, Password: password, Domain: domain,
		Proxy: o.Nodes[0].P(), LocalIP: address(phonesAt), Quiet: true,
	}
	if o.caller != nil {
		o.aors = append(o.aors, cfg.AOR)
		cfg.Proxy, cfg.Transport, cfg.Habit = netip.AddrPortFrom(cfg.Proxy.Addr(), cfg.Proxy.Port()+1), sipmsg.TLS, phone.Linphone
		cfg.OnRecovery = func(err error) {
			o.mu.Lock()
			defer o.mu.Unlock()
			if err != nil {
				o.refusals = append(o.refusals, err)
			} else {
				o.back[user] = time.Now()
			}
		}
	}
	p, err := phone.New(cfg)
	o.must(err)
	o.Cleanup(p.Close)
	o.caller = cmp.Or(o.caller, p)
	return p
}

// holder waits until the cluster is whole, and returns the node that has the phones' connections.
func (o *office) holder() int {
	o.ready(settleWithin)
	ctx, cancel := context.WithTimeout(o.Context(), settleWithin)
	defer cancel()
	for _, n := range o.Nodes {
		o.must(crowd.WaitWhole(ctx, n.Admin))
	}
	all, err := o.Nodes[0].Admin.Nodes(ctx)
	o.must(err)
	first := all[slices.IndexFunc(all, func(n api.Node) bool { return n.Name == nodeName(0) })]
	return slices.Index(o.Nodes, o.Node(cmp.Or(first.Holder, first.Name)))
}

// redial returns the time from a fault until the last phone has registered over a new connection.
func (o *office) redial(f fault) time.Duration {
	ctx := o.Context()
	o.mu.Lock()
	clear(o.back)
	o.mu.Unlock()
	began := time.Now()
	o.must(f.parts[0].do(ctx))
	defer func() { o.must(f.heal(ctx)) }()
	var times []time.Duration
	var refusals []error
	for len(times) < len(o.aors) && time.Since(began) < settleWithin {
		o.must(wait(ctx, 200*time.Millisecond))
		o.mu.Lock()
		times, refusals, o.refusals = times[:0], append(refusals, o.refusals...), nil
		for _, at := range o.back {
			times = append(times, at.Sub(began).Round(10*time.Millisecond))
		}
		o.mu.Unlock()
	}
	if len(refusals) > 0 {
		o.Errorf("%s: %d attempts failed; the first: %v; the last: %v", f.name, len(refusals), refusals[0], refusals[len(refusals)-1])
	}
	if len(times) < len(o.aors) {
		o.Fatalf("%s: %d of %d phones are back after %v", f.name, len(times), len(o.aors), settleWithin)
	}
	slices.Sort(times)
	last := times[len(times)-1]
	o.Logf("%s: the first phone is back after %v, half after %v, 99 %% after %v, all after %v", f.name, times[0], times[len(times)/2], times[len(times)*99/100], last)
	if last > redialGoal {
		o.Errorf("%s: want all back within %v", f.name, redialGoal)
	}
	for i := 0; i < len(o.aors); i += max(1, len(o.aors)/calledAfter) {
		if r, err := o.caller.Call(ctx, o.aors[i], phone.CallOptions{Hold: time.Millisecond}); err != nil || r.Status != 200 {
			o.Fatalf("%s: call %s: %d %s, %v", f.name, o.aors[i], r.Status, r.Reason, err)
		}
	}
	return last
}
