//go:build soak

package chaos

import (
	"context"
	"fmt"
	"net/netip"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/trust/joining"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// witnessBehindRouter makes the bed's machine n3 a router, to a subnet with the witness. The
// bridge port n3 is then the way to the witness, which has no route to a service address.
func witnessBehindRouter(t *testing.T) localcluster.NodeSpec {
	site := netns.New(t)
	site.Run(t, "ip link add eth0 type veth peer name wan netns %s", namespace("n3"))
	site.Run(t, "ip addr add 10.89.0.3/24 dev eth0")
	site.Run(t, "ip link set eth0 up")
	site.Run(t, "ip route add 10.88.0.0/30 via 10.89.0.1")
	t.Cleanup(func() { site.Run(t, "ip link del eth0") })
	route := "ip route replace 10.89.0.0/24 via " + address(3).String()
	for _, step := range [][2]string{
		{"n3", "ip addr add 10.89.0.1/24 dev wan"}, {"n3", "ip link set wan up"}, {"n3", "sysctl -w net.ipv4.conf.eth0.forwarding=1 net.ipv4.conf.wan.forwarding=1"},
		{"n1", route}, {"n2", route},
	} {
		if err := within(step[0], step[1]); err != nil {
			t.Fatal(err)
		}
	}
	return localcluster.NodeSpec{Name: "n3", Role: joining.Witness, Address: netip.MustParseAddr("10.89.0.3"), Within: site.Prefix()}
}

func startWithWitness(t *testing.T) *bed {
	must := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	spec := clusterSpec("", "")
	spec.Nodes = []localcluster.NodeSpec{nodeSpec(0), nodeSpec(1), witnessBehindRouter(t)}
	b := &bed{TB: t, Cluster: e2e.Start(t, spec), verdicts: map[string][]crowd.Verdict{}}
	t.Cleanup(func() { oneServer(t, b.Nodes); keepLogs(t, b.Nodes) })
	cfg := crowd.Config{
		Domain: domain, Password: password, Proxies: []netip.AddrPort{b.Nodes[0].P(), b.Nodes[1].P()}, Local: address(phonesAt),
		Calls: small.calls, Ringing: small.ringing, Ordinary: true, Pace: 50 * time.Millisecond,
	}
	for i := range small.users {
		cfg.Users = append(cfg.Users, fmt.Sprintf("chaos%04d", i))
	}
	ctx, admin := t.Context(), b.Nodes[0].Admin
	_, err := admin.ImportSubscribers(ctx, cfg.Subscribers())
	must(err)
	_, err = admin.Set(ctx, "ha.takeovers_per_hour", "1000")
	must(err)
	b.crowd, err = crowd.Open(cfg)
	must(err)
	t.Cleanup(b.crowd.Close)
	must(b.crowd.Register(ctx))
	must(b.crowd.Cover(ctx, b.groups))
	return b
}

// pullCable unplugs a node, and afterwards gives it back what it served.
func (b *bed) pullCable(i int) fault {
	name := nodeName(i)
	set := func(to string) error { return sh("ip -n " + namespace("bridge") + " link set " + name + " " + to) }
	return one(name+" unplugged", name+" unplugged", func(context.Context) error { return set("down") }, func(context.Context) error {
		if err := set("up"); err != nil {
			return err
		}
		b.reach(b.Nodes[(i+1)%2], api.PlanRequest{Kind: api.NodeGiveback, Target: name})
		return nil
	})
}

// reach runs a plan until it has no steps. The witness may be passing the leadership on meanwhile.
func (b *bed) reach(at *localcluster.Node, r api.PlanRequest) {
	eventually.NoError(b, settleWithin, func() error {
		p, err := at.Admin.Plan(b.Context(), r)
		if err != nil || len(p.Steps) == 0 {
			return err
		}
		result, err := at.Admin.RunPlan(b.Context(), api.PlanRun{Request: r, Basis: p.Basis}, nil)
		return fmt.Errorf("%s %s had steps left: %+v, %w", r.Kind, r.Target, result, err)
	})
}

// TestWitnessAnyOneUnplugged unplugs each of two nodes and their witness in turn, under each leader.
func TestWitnessAnyOneUnplugged(t *testing.T) {
	const faults, goal = 20, 1500 * time.Millisecond
	b := startWithWitness(t)
	for i := range faults {
		b.reach(b.Nodes[0], api.PlanRequest{Kind: api.ControllerTransfer, Target: nodeName(i / nodes % nodes)})
		b.suffer(b.pullCable(i % nodes))
	}
	for i := range nodes {
		kind := nodeName(i) + " unplugged"
		f := crowd.Sum(b.verdicts[kind])
		t.Logf("%s %d times: outage median %v ms, max %v ms; %d lost", kind, f.Faults, f.OutageMSP50, f.OutageMSMax, f.RegistrationsLost+f.ConfirmedLost+f.RingingLost)
		for _, v := range b.verdicts[kind] {
			if soak.Exceeds(v.Outage-v.Stall, goal) {
				t.Errorf("%s: the outage is %v, want at most %v", kind, v.Outage, goal)
			}
		}
	}
}

func TestWitnessEachLinkCut(t *testing.T) {
	b := startWithWitness(t)
	began := time.Now()
	for i := range nodes {
		b.suffer(b.betweenNodes(i, (i+1)%nodes))
	}
	for _, what := range b.takenFor(began) {
		t.Errorf("nothing is gone, but %s", what)
	}
}
