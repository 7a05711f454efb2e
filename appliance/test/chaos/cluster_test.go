//go:build integration || soak

package chaos

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/state"
	"bellwether/packaging/soak"
)

const (
	domain   = "chaos.test"
	password = e2e.Password
	// settleWithin is how long the cluster may take to be whole again after a
	// fault: a process restarts, and the pair is in sync.
	settleWithin = 2 * time.Minute
	// backWithin is how long a process may take to be started again.
	backWithin = 20 * time.Second
)

var upWithin = soak.Timeout(30 * time.Second)

// bed is a cluster with its crowd.
type bed struct {
	testing.TB
	*localcluster.Cluster
	crowd    *crowd.Crowd
	verdicts map[string][]crowd.Verdict // by kind of fault and what of it happened
}

// size is how much there is to lose.
type size struct {
	users, calls, ringing int

	load crowd.Load
	node func(i int, n *localcluster.NodeSpec) // adds to a node; may be nil
}

var small = size{users: 48, calls: 8, ringing: 5}

// requested reports whether make chaos has asked for a run and its figures.
func requested() bool { return os.Getenv("CHAOS") != "" || os.Getenv("CHAOS_FAULTS") != "" }

// start runs a cluster of three nodes whose phones are registered. Each of the
// folders of a node's data directory is on a small disk of its own.
func start(t testing.TB, s size, disks ...string) *bed {
	t.Helper()
	if requested() {
		return startFull(t, s, disks...)
	}
	return launch(t, e2e.Binary(t), false, s, disks)
}

// startFull is start for every kind of fault: disks can stall, and the program has a
// settable clock and no race detector, so that its figures are the real ones.
func startFull(t testing.TB, s size, disks ...string) *bed {
	t.Helper()
	return launch(t, settableClockBinary(t), true, s, disks)
}

func clusterSpec(dir, binary string) localcluster.Spec {
	return localcluster.Spec{
		Dir: dir, Binary: binary, Domain: domain,
		PortP: 5060, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9090,
		// All phones are one source.
		Flood: []string{"per_source: 100000"},
	}
}

func nodeSpec(i int) localcluster.NodeSpec {
	n := i + 1
	return localcluster.NodeSpec{
		Name: nodeName(i), Address: address(n), Service: address(serviceAt + n),
		Workers: []string{fmt.Sprintf("p%d", n), fmt.Sprintf("i%d", n), fmt.Sprintf("s%d", n)},
		Within:  []string{"ip", "netns", "exec", namespace(nodeName(i))},
		Setup:   localcluster.EveryTransport(),
	}
}

func keepLogs(t testing.TB, nodes []*localcluster.Node) {
	for _, n := range nodes {
		if dir := os.Getenv("CHAOS_LOGS"); dir != "" {
			b, _ := os.ReadFile(n.LogFile())
			if err := os.WriteFile(filepath.Join(dir, n.Name+".log"), b, 0o600); err != nil {
				t.Error(err)
			}
		}
	}
}

func launch(t testing.TB, binary string, stalls bool, s size, disks []string) *bed {
	t.Helper()
	dir := e2e.Dir(t)
	spec := clusterSpec(dir, binary)
	var proxies []netip.AddrPort
	for i := range nodes {
		n := i + 1
		spec.Nodes = append(spec.Nodes, nodeSpec(i))
		if s.node != nil {
			s.node(i, &spec.Nodes[i])
		}
		proxies = append(proxies, netip.AddrPortFrom(address(serviceAt+n), spec.PortP))
		for _, d := range disks {
			folder := filepath.Join(dir, nodeName(i), "data", d)
			if err := mount(folder, stalls); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { // the nodes have ended by then; what is mounted cannot be removed
				if err := sh("umount " + folder); err != nil {
					t.Error(err)
				}
			})
		}
	}
	var c *localcluster.Cluster
	t.Cleanup(func() { // the nodes have ended by then
		if c == nil {
			return
		}
		failed := t.Failed()
		if oneServer(t, c.Nodes); !failed {
			e2e.PrintLogs(t, c)
		}
		keepLogs(t, c.Nodes)
	})
	c = e2e.Create(t, spec)
	b := &bed{TB: t, Cluster: c, verdicts: map[string][]crowd.Verdict{}}
	for _, n := range c.Nodes {
		if err := forgetServices(n); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	b.ready(upWithin)

	cfg := crowd.Config{
		Domain: domain, Password: password, Proxies: proxies, Local: address(phonesAt),
		Calls: s.calls, Ringing: s.ringing, Load: s.load, AllowSlowCalls: !soak.Enabled, Ordinary: true,
		Pace: 100 * time.Millisecond, // more would keep two processors busy, with the race detector
	}
	for i := range s.users {
		cfg.Users = append(cfg.Users, fmt.Sprintf("chaos%04d", i))
	}
	ctx, cancel := context.WithTimeout(t.Context(), upWithin)
	defer cancel()
	if _, err := c.Nodes[0].Admin.ImportSubscribers(ctx, cfg.Subscribers()); err != nil {
		t.Fatal(err)
	}
	// Far more than an operator would stand.
	if _, err := c.Nodes[0].Admin.Set(ctx, "ha.takeovers_per_hour", "1000"); err != nil {
		t.Fatal(err)
	}
	if method := os.Getenv("CHAOS_METHOD"); method != "" {
		b.route(method)
	}
	var err error
	b.crowd, err = crowd.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.crowd.Close)
	if err := b.crowd.Register(ctx); err != nil {
		t.Fatal(err)
	}
	if err := b.crowd.Cover(ctx, b.groups); err != nil {
		t.Fatal(err)
	}
	return b
}

// route has all workers route by a method.
func (b *bed) route(method string) {
	for _, k := range state.KindsWith(state.Default) {
		if _, err := b.Nodes[0].Admin.Set(b.Context(), state.MethodSetting+string(k), method); err != nil {
			b.Fatal(err)
		}
	}
}

// forgetServices takes all addresses but a node's own from it, as its end would. The
// service addresses are added by the nodes that hold them.
func forgetServices(n *localcluster.Node) error {
	ns := namespace(n.Name)
	for _, line := range []string{
		"ip -n " + ns + " addr flush dev eth0",
		fmt.Sprintf("ip -n %s addr add %v/24 dev eth0", ns, n.Address),
	} {
		if err := sh(line); err != nil {
			return err
		}
	}
	return nil
}

// groups are those that serve a user.
func (b *bed) groups(ctx context.Context, aor string) ([]string, error) {
	u, err := b.Nodes[0].Admin.User(ctx, aor)
	if err != nil {
		return nil, err
	}
	return []string{u.PCSCF.Home, u.SCSCF.Home}, nil
}

func (b *bed) ready(d time.Duration) {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.Context(), d)
	defer cancel()
	if err := b.WaitReady(ctx); err != nil {
		b.Fatal(err)
	}
}

// whole waits until the cluster is whole again: every node serves, every pair
// is in sync, every phone is connected.
func (b *bed) whole(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, settleWithin)
	defer cancel()
	if err := b.WaitReady(ctx); err != nil {
		return err
	}
	if err := crowd.WaitWhole(ctx, b.Nodes[0].Admin); err != nil {
		return err
	}
	return b.crowd.Settle(ctx)
}

// within runs f as a test of its own.
func (b *bed) within(t *testing.T, name string, f func()) {
	t.Run(name, func(t *testing.T) {
		outer := b.TB
		defer func() { b.TB = outer }()
		b.TB = t
		defer e2e.PrintLogs(t, b.Cluster) // before later faults fill them
		f()
	})
}

// suffer lets a fault happen and judges each part of it. It reports what was
// lost as an error of the test, and whether anything was.
func (b *bed) suffer(f fault) (lost bool) {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.Context(), 5*time.Minute)
	defer cancel()
	if err := b.whole(ctx); err != nil {
		b.Fatal(err)
	}
	healed := f.heal == nil
	defer func() {
		if !healed {
			if err := f.heal(ctx); err != nil {
				b.Error(err)
			}
		}
	}()
	for _, p := range f.parts {
		name := strings.TrimSpace(f.name + " " + p.name)
		e2e.Progress("    %s", name)
		if err := b.crowd.Prepare(ctx); err != nil {
			b.Errorf("before %s: %v", name, err)
			return true
		}
		v, err := b.crowd.Rehearse(ctx, name, p.do)
		if err != nil {
			b.Fatal(err)
		}
		kind := strings.TrimSpace(f.kind + " " + p.name)
		v.Failures = append(v.Failures, streamFailures(v)...)
		lost = lost || v.Lost()
		b.verdicts[kind] = append(b.verdicts[kind], v)
		b.Logf("%-50s outage %5d ms, lost: %d registrations, %d confirmed, %d ringing", name, v.Outage.Milliseconds(), v.RegistrationsLost, v.ConfirmedLost, v.RingingLost)
		if len(v.Streams) > 0 {
			b.Log(crowd.SumTransports(v).Table())
		}
		for _, f := range v.Failures[:min(len(v.Failures), 12)] {
			b.Errorf("%s: %s", name, f)
		}
	}
	if !healed {
		healed = true
		if err := f.heal(ctx); err != nil {
			b.Fatal(err)
		}
	}
	return lost
}
