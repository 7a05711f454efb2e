//go:build soak

package volte

import (
	"context"
	"flag"
	"fmt"
	"net"
	"slices"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/test/e2e"
	"bellwether/appliance/test/e2e/handset"
	"bellwether/controller/api"
	"bellwether/cscf/diameter"
	"bellwether/cscf/rx/rxtest"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

var (
	unplugs = flag.Int("unplugs", 20, "how often the handset's node is unplugged")
	kills   = flag.Int("kills", 4, "how often each of its two processes is killed")
	resend  = flag.Duration("resend", 100*time.Millisecond, "interval of the handsets' retransmissions; 0: as RFC 3261, which hides the end of an outage")
)

// failover is three nodes and a PCRF. No handset registers twice.
type failover struct {
	*site
	pcrf       *rxtest.PCRF
	alice, bob *handset.Handset   // with the address, P-CSCF and S-CSCF of n1, and of n2
	bystanders []*handset.Handset // whose address and P-CSCF are mostly of different nodes
}

func newFailover(t *testing.T) *failover {
	f, lan := &failover{}, newLAN(t)
	pcrf := lan.Addr(50).String() + ":3868"
	host := lan.NewHost(t, 50)
	host.Run(t, "ip link set eth0 mtu %d", handset.MTU)
	host.Do(t, func() {
		l, err := net.Listen("tcp", pcrf)
		must(t, err)
		f.pcrf = rxtest.Start(t, l, "n1.ims.test", "n2.ims.test", "n3.ims.test")
	})
	f.site = newSite(t, lan, 3, fmt.Sprintf("diameter: {host: ims.test, peers: [{host: %s, role: pcrf, connect: %q}]}", rxtest.Host, pcrf))
	f.set(t, "ha.takeovers_per_hour", "1000")
	f.heal(t, 0)

	for i := range 6 {
		c := f.newSIM(t)
		c.Addr, c.PCSCF = ipv6(c.Addr), f.nodes[i/3].P6()
		f.bystanders = append(f.bystanders, f.register(t, c))
	}
	f.set(t, "ha.placement", "arrival")
	at := func(node int) *handset.Handset {
		c := f.newSIM(t)
		c.PCSCF, c.Resend = f.nodes[node].P(), *resend
		h := f.register(t, c)
		user, err := f.nodes[node].Admin.User(t.Context(), h.Identity)
		if err != nil || user.PCSCF.Serving != f.nodes[node].Workers[0] {
			t.Fatalf("a handset of %s is served by %v (error: %v)", f.nodes[node].Name, user.PCSCF, err)
		}
		return h
	}
	f.alice, f.bob = at(0), at(1)
	return f
}

// heal returns when a node has its groups and addresses, and all standbys are in sync.
func (s *site) heal(t *testing.T, home int) {
	t.Helper()
	// What it sent without a cable waits up to 3 s for ARP. Handsets would rightly drop it as too old.
	s.namespaces[home].Run(t, "ip neigh flush dev eth0")
	s.lan.Plug(t, home+1)
	eventually.NoError(t, 2*soak.HangTimeout, func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		for _, node := range s.nodes { // it may not know yet what it has lost
			if err := crowd.WaitWhole(ctx, node.Admin); err != nil {
				return err
			}
			status, err := node.Admin.Status(ctx)
			if err != nil {
				return err
			}
			if slices.ContainsFunc(status.Nodes, func(n api.Node) bool { return n.Holder != "" && n.Holder != n.Name }) ||
				slices.ContainsFunc(status.Workers, func(w api.Worker) bool { return w.Serving != w.ID }) {
				out, _ := s.command(t, "node", "giveback", s.nodes[home].Name, "--yes")
				return fmt.Errorf("a group or an address is not at home; giveback: %s", out)
			}
		}
		return nil
	})
	s.awaitMetric(t, home, "bellwether_ipsec_up", 1)
}

func (f *failover) awaitBearers(t *testing.T, want int) {
	t.Helper()
	eventually.True(t, soak.HangTimeout, fmt.Sprint(want, " sessions at the PCRF"),
		func() bool { return len(f.pcrf.Sessions()) == want }, func() any { return f.pcrf.Sessions() })
}

// round injects a fault in a call, which one side ends at once. Then alice is called. It returns the
// times from the fault to the 200 of the BYE, the later of the two STRs, and the 200 of the new call.
func (f *failover) round(t *testing.T, aliceHangsUp bool, inject func()) (bye, str, call time.Duration) {
	t.Helper()
	f.awaitBearers(t, 0)
	const received = `bellwether_esp_packets_total{direction="in"}`
	before, err := f.metric(t, 0, received)
	must(t, err)
	first, second := connect(t, f.bob, f.alice)
	if after, err := f.metric(t, 0, received); after <= before {
		t.Fatalf("the call does not pass n1, so its fault would prove nothing (error: %v)", err)
	}
	if aliceHangsUp {
		first, second = second, first
	}
	f.awaitBearers(t, 2)
	bearers := f.pcrf.Sessions()

	began := time.Now()
	inject()
	bye = first.HangUp().At.Sub(began)
	second.AwaitBye()
	outgoing, incoming := connect(t, f.bob, f.alice)
	call = outgoing.Setup.At.Sub(began)
	for _, aar := range bearers {
		eventually.True(t, soak.HangTimeout, fmt.Sprint("an STR for ", aar.Phone), func() bool {
			for _, r := range f.pcrf.Requests() {
				if r.Session == aar.Session && r.Command == diameter.SessionTermination {
					str = max(str, r.At.Sub(began))
					return true
				}
			}
			return false
		})
	}
	for i := range 3 {
		callBothWays(t, f.bystanders[i], f.bystanders[3+i])
	}

	f.heal(t, 0) // the new call goes through the giveback
	incoming.HangUp()
	outgoing.AwaitBye()
	return bye, str, call
}

// forgetfulRound unplugs the node of a handset that hangs up by TCP at once, and does not repeat its
// BYE over the next connection. It returns the sessions that the PCRF has until the other side hangs up.
func (f *failover) forgetfulRound(t *testing.T) (bearers int) {
	t.Helper()
	f.awaitBearers(t, 0)
	f.alice.Transport, f.alice.Forgetful = sipmsg.TCP, true
	ours, theirs := connect(t, f.alice, f.bob)
	f.awaitBearers(t, 2)
	f.lan.Unplug(t, 1)
	bye := ours.Bye()
	outgoing, incoming := connect(t, f.bob, f.alice)
	outgoing.HangUp()
	incoming.AwaitBye()
	f.heal(t, 0)
	if bearers = len(f.pcrf.Sessions()); !bye.Answered() {
		theirs.HangUp()
	}
	f.awaitBearers(t, 0)
	return bearers
}

func TestAHandsetOutlivesItsNode(t *testing.T) {
	f := newFailover(t)
	kill := func(process string) func() {
		return func() { must(t, syscall.Kill(f.nodes[0].Processes(process)[0], syscall.SIGKILL)) }
	}
	for _, fault := range []struct {
		name   string
		rounds int
		inject func()
	}{
		{"node unplugged", *unplugs, func() { f.lan.Unplug(t, 1) }},
		{"front killed", *kills, kill("front")},
		{"worker killed", *kills, kill("worker")},
	} {
		var outages []int64
		for i := range fault.rounds {
			f.alice.Transport = []sipmsg.Transport{sipmsg.UDP, sipmsg.TCP}[i/2%2]
			bye, str, call := f.round(t, i%2 == 0, fault.inject)
			e2e.Progress("%s, %v, BYE %-4s the handset: BYE %4d ms, STR %4d ms, new call %4d ms",
				fault.name, f.alice.Transport, []string{"from", "to"}[i%2], bye.Milliseconds(), str.Milliseconds(), call.Milliseconds())
			outages = append(outages, max(str, call).Milliseconds())
			if f.guest.Check(t); t.Failed() {
				t.FailNow()
			}
		}
		if slices.Sort(outages); len(outages) > 0 {
			e2e.Progress("%s, %d times: all three after %d ms in the median, %d ms at most", fault.name, len(outages), outages[len(outages)/2], slices.Max(outages))
		}
	}
	e2e.Progress("node unplugged, BYE by TCP that is not repeated: %d of 2 bearers stay until the other side hangs up", f.forgetfulRound(t))
	for _, h := range append(f.bystanders, f.alice, f.bob) {
		leave(t, h)
	}
	f.awaitBearers(t, 0)
	for node := range f.nodes {
		f.awaitMetric(t, node, setsGauge, 0)
	}
}
