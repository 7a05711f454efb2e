//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/test/e2e/testcall"
	"bellwether/controller/api"
	"bellwether/controller/machine/virtual"
	"bellwether/controller/state"
)

// filtered gives a node's machine a firewall rule or a route.
func filtered(f virtual.Filter) breakage {
	return func(n *node) func() {
		n.host.SetFilter(f)
		return func() { n.host.SetFilter(virtual.Filter{}) }
	}
}

// blockedPort drops what arrives at the node's SIP port by UDP, as after a reload of its firewall.
func blockedPort(n *node) (repair func()) {
	return filtered(virtual.Filter{UDP: []uint16{n.proxy().Port()}})(n)
}

// lostRoute takes the node's route to a provider away.
func lostRoute(provider netip.Addr) breakage {
	return filtered(virtual.Filter{NoRoute: []netip.Addr{provider}})
}

// lossyLink loses half of the packets between the node and the phones.
var lossyLink = badLink(virtual.LinkFault{Loss: 0.5})

// deadRouter loses the node's packets to the desks' provider on the way.
var deadRouter = filtered(virtual.Filter{Dropped: []netip.Addr{deskProvider}})

// The goals for the outage of calls and of 112.
const (
	blockedPortGoal = 5 * time.Second
	lostRouteGoal   = 10 * time.Second
	lossyLinkGoal   = 30 * time.Second
)

const addressMoved = "service address moved"

// verdicts returns an error for each node at which the status or 'recover' says that all is well,
// and another for each at which one of them does not.
func (c *cluster) verdicts() (well, unwell error) {
	for _, n := range c.servers() {
		p, err := n.admin.Plan(c.t.Context(), api.PlanRequest{Kind: api.Recover})
		c.must(err)
		st, err := n.status()
		c.must(err)
		said := fmt.Errorf("%v says %q, and has the doubts %v", n, p.Recovery.Reason, st.Doubts)
		if p.Recovery.Action == api.RecoverNothing || len(st.Doubts) == 0 {
			well = errors.Join(well, said)
		}
		if p.Recovery.Action != api.RecoverNothing || len(st.Doubts) > 0 {
			unwell = errors.Join(unwell, said)
		}
	}
	return well, unwell
}

func (c *cluster) wantWell() {
	c.t.Helper()
	_, unwell := c.verdicts()
	c.blame("calls arrive", unwell)
}

func (c *cluster) wantRootAlarms(want ...string) {
	c.t.Helper()
	for _, n := range c.servers() {
		st, err := n.status()
		c.must(err)
		var got []string
		for _, a := range rootAlarms(st) {
			got = append(got, a.Code)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			c.t.Errorf("the root alarms at %v are%s, want %v", n, listAlarms(rootAlarms(st)), want)
		}
	}
}

// staysStill fails the test if an address moves within a time, or a group.
func (c *cluster) staysStill(during func()) {
	c.t.Helper()
	c.story.nextFault()
	began := time.Now()
	during()
	if moves := c.takeovers(began, time.Now()); len(moves) > 0 || c.story.logged(addressMoved) {
		c.t.Errorf("no node is better off, but an address has moved, or these groups: %v", moves)
	}
}

// trunkNode gives the desks' trunk its probes, and returns the node whose address it uses.
func (c *cluster) trunkNode(probeSeconds int) *node {
	trunk, err := c.all[0].admin.Trunk(c.t.Context(), "acme")
	c.must(err)
	trunk.ProbeSeconds = probeSeconds
	_, err = c.all[0].admin.PutTrunk(c.t.Context(), api.TrunkChange{Settings: trunk.TrunkSettings, Replace: true})
	c.must(err)
	return c.all[slices.IndexFunc(c.all, func(n *node) bool { return slices.Contains(trunk.Addresses, n.proxy().String()) })]
}

// The fault is at the node that has the trunks, and phones as every node has. Every other trunk has no probes.
//
//test:soak -short
func TestWorkMovesToTheNodeThatCanDoIt(t *testing.T) {
	everyPacket := func(n *node) func() {
		return filtered(virtual.Filter{UDP: []uint16{n.proxy().Port()}, Loopback: true})(n)
	}
	// The phones are behind a router then. The last address stands for all others.
	noGateway := filtered(virtual.Filter{NoRoute: []netip.Addr{address(100), netip.MustParseAddr("203.0.113.254")}})
	for i, row := range []struct {
		name, shape string
		fault       breakage
		goal        time.Duration
		alarm       string
	}{
		{"a blocked port", "three", blockedPort, blockedPortGoal, "sip_unreachable"},
		{"a blocked port", "witness", blockedPort, blockedPortGoal, "sip_unreachable"},
		{"a port that is blocked for the node itself too", "three", everyPacket, blockedPortGoal, "sip_unreachable"},
		{"a lossy link", "three", lossyLink, lossyLinkGoal, "sip_unreachable"},
		{"a lost route", "three", lostRoute(deskProvider), lostRouteGoal, "trunk_unreachable"},
		{"a lost route", "witness", lostRoute(deskProvider), lostRouteGoal, "trunk_unreachable"},
		{"a dead router", "three", deadRouter, lostRouteGoal, "trunk_unreachable"},
		{"a dead router", "witness", deadRouter, lostRouteGoal, "trunk_unreachable"},
		{"no default route", "three", noGateway, lostRouteGoal, "route_lost"},
	} {
		simulateShape(t, row.name, row.shape, number(t, "SIM_SEED", 1)+uint64(i), func(c *cluster) {
			d := c.openDesks()
			n := c.trunkNode(state.DefaultProbeSeconds * (1 - i%2))
			time.Sleep(5*time.Second + c.upTo(2*time.Second))
			c.wantWell()
			calls, began := testcall.New(c.t.Context(), d.paths), time.Now()
			defer calls.Close()
			repair := row.fault(n)
			calls.Dial(pace*2, row.goal)
			calls.Dial(slowPace, 2*slowPace)
			time.Sleep(promptly + ms)
			c.wantOutage(calls, row.goal)
			if failed := calls.Failed(began.Add(row.goal), promptly); len(failed) > 0 {
				c.t.Errorf("%d calls fail or are slow after the goal, such as %s", len(failed), failed[0])
			}
			c.blame("running calls", d.holdAndResume(2*promptly))
			c.wantWell()
			c.wantRootAlarms(row.alarm + ":" + n.name)
			if err := n.carryOut(api.NodeGiveback, n.name); err == nil {
				c.t.Error("the work is given back without --force")
			}
			if testing.Short() {
				return
			}
			if row.goal != lossyLinkGoal { // through which some calls pass at any time
				c.wantRecordedFor(calls, row.name, began)
			}
			c.staysStill(func() { time.Sleep(70 * time.Second) })
			repair()
			time.Sleep(85 * time.Second)
			c.blame("after the repair", c.home())
			incidents, err := n.admin.Incidents(c.t.Context())
			if c.must(err); !strings.Contains(fmt.Sprint(incidents), row.alarm) {
				c.t.Errorf("the incidents are %+v", incidents)
			}
			c.wantWell()
			c.wantRootAlarms()
			c.blame("running calls", errors.Join(d.holdAndResume(2*promptly), d.hangUp()))
		})
		if testing.Short() {
			return
		}
	}
}

//test:long
func TestAPartnerWithoutAnAddressIsBetterOffToo(t *testing.T) {
	simulateShape(t, "failed over", "witness", number(t, "SIM_SEED", 1), func(c *cluster) {
		first, second := c.all[0], c.all[1]
		c.must(first.carryOut(api.NodeFailover, second.name))
		time.Sleep(8 * time.Second)
		repair := blockedPort(first)
		time.Sleep(blockedPortGoal)
		c.blame("after the goal", c.holds(second, first))

		// The firewall opens only the service addresses, so that no probe shows the repair.
		time.Sleep(15 * time.Second)
		c.must(second.run(api.PlanRequest{Kind: api.NodeGiveback, Target: first.name, Force: true}))
		repair()
		c.staysStill(func() { time.Sleep(5 * time.Second) })
		c.wantWell()
	})
}

// The desks' calls go on by UDP.
//
//test:soak
func TestABlockedTCPPortMovesWorkUnlessItIsBlockedEverywhere(t *testing.T) {
	simulateShape(t, "TCP", "witness", number(t, "SIM_SEED", 1), func(c *cluster) {
		d, n := c.openDesks(), c.all[0]
		block := filtered(virtual.Filter{TCP: []uint16{n.proxy().Port()}})
		time.Sleep(6 * time.Second)
		var openFirst, openSecond func()
		c.staysStill(func() {
			openFirst, openSecond = block(n), block(c.all[1])
			time.Sleep(15 * time.Second)
			well, _ := c.verdicts()
			c.blame("no phone can connect", well)
			c.wantRootAlarms("address_unreachable:192.0.2.11", "address_unreachable:192.0.2.12")
		})
		openSecond()
		c.await("the address has moved", func() error { return c.holds(c.all[1], n) })
		c.staysStill(func() { time.Sleep(5 * time.Second) })
		c.wantRootAlarms("sip_unreachable:n1")
		openFirst()
		time.Sleep(75 * time.Second)
		c.blame("after the repair", errors.Join(c.home(), d.hangUp()))

		time.Sleep(6 * time.Second)
		block(n)
		time.Sleep(blockedPortGoal)
		c.blame("after the goal", c.holds(c.all[1], n))
	})
}

// holds returns nil if a node has the address of another.
func (c *cluster) holds(holder, of *node) error {
	st, err := holder.status()
	if !slices.ContainsFunc(st.Nodes, func(n api.Node) bool { return n.Name == of.name && n.Holder == holder.name }) {
		return errors.Join(err, fmt.Errorf("%v does not hold the address of %v", holder, of))
	}
	return nil
}

//test:long
func TestANodeWithoutARouteRelaysNoAudioOfATrunk(t *testing.T) {
	simulateShape(t, "spread", "witness", number(t, "SIM_SEED", 1), func(c *cluster) {
		c.openDesks()
		holder := c.trunkNode(state.DefaultProbeSeconds)
		other := c.servers()[1-slices.Index(c.servers(), holder)]
		c.staysStill(func() {
			lostRoute(deskProvider)(other)
			time.Sleep(lostRouteGoal)
			c.wantWell()
		})
		trunk, err := holder.admin.Trunk(c.t.Context(), "acme")
		c.must(err)
		trunk.SpreadMedia = true
		_, err = holder.admin.PutTrunk(c.t.Context(), api.TrunkChange{Settings: trunk.TrunkSettings, Replace: true})
		c.must(err)
		time.Sleep(lostRouteGoal)
		c.blame("with --spread-media", c.holds(holder, other))
	})
}

// The node's probes from its own address cannot see this rule, so they cannot show its end either.
//
//test:soak
func TestATrunkReturnsOnTrialEverMoreRarely(t *testing.T) {
	simulateShape(t, "the provider may not reach the SIP port", "witness", number(t, "SIM_SEED", 1), func(c *cluster) {
		d := c.openDesks()
		n := c.trunkNode(state.DefaultProbeSeconds)
		calls := testcall.New(c.t.Context(), d.paths[:1])
		defer calls.Close()
		filtered(virtual.Filter{UDP: []uint16{n.proxy().Port()}, From: deskProvider})(n)
		for _, away := range []time.Duration{110 * time.Second, 290 * time.Second} {
			calls.Dial(slowPace, lostRouteGoal+slowPace)
			c.wantOutage(calls, lostRouteGoal)
			c.wantRootAlarms("trunk_unreachable:" + n.name)
			c.staysStill(func() { time.Sleep(away) })
			c.await("the address is back", c.home)
		}
	})
}

//test:soak
func TestNothingMovesAndNothingIsWellWhileNoNodeIsBetterOff(t *testing.T) {
	for i, row := range []struct {
		name, shape string
		fault       breakage
	}{
		{"all ports blocked", "three", blockedPort},
		{"all ports blocked", "witness", blockedPort},
		{"all links lossy", "three", lossyLink},
		{"the provider down", "three", deadRouter},
		{"the provider down", "witness", deadRouter},
		{"the provider down", "lone", deadRouter},
		{"all routes lost", "three", lostRoute(deskProvider)},
	} {
		simulateShape(t, row.name, row.shape, number(t, "SIM_SEED", 1)+uint64(i), func(c *cluster) {
			d := c.openDesks()
			c.trunkNode(state.DefaultProbeSeconds * (i % 2))
			calls := testcall.New(c.t.Context(), d.paths[:1])
			defer calls.Close()
			c.staysStill(func() {
				for range 3 { // it ends at any moment of a comparison
					time.Sleep(6 * time.Second)
					var repairs []func()
					for _, n := range c.servers() {
						repairs = append(repairs, row.fault(n))
					}
					calls.Dial(4*time.Second, 10*time.Second)
					well, _ := c.verdicts()
					c.blame("112 fails", well)
					time.Sleep(c.upTo(16 * time.Second))
					for _, repair := range repairs {
						repair()
					}
					c.await("all is well again", func() error { _, unwell := c.verdicts(); return unwell })
				}
			})
		})
	}
}

// No call and no regular probe has met the fault yet.
//
//test:long
func TestRecoverProbesTheTrunksBeforeItAnswers(t *testing.T) {
	simulateShape(t, "unnoticed", "lone", 1, func(c *cluster) {
		c.openDesks()
		c.trunkNode(state.DefaultProbeSeconds)
		time.Sleep(5 * time.Second)
		deadRouter(c.all[0])
		p, err := c.all[0].admin.Plan(c.t.Context(), api.PlanRequest{Kind: api.Recover})
		c.must(err)
		if r := p.Recovery; r.Action != api.RecoverByRepair || !strings.HasPrefix(r.Reason, "trunk acme is down: ") {
			c.t.Errorf("recover says %+v", r)
		}
	})
}

//test:long
func TestCheckProbesTheWayOfEmergencyCalls(t *testing.T) {
	simulateShape(t, "unnoticed", "lone", 1, func(c *cluster) {
		c.openDesks()
		c.trunkNode(state.DefaultProbeSeconds)
		time.Sleep(5 * time.Second)
		deadRouter(c.all[0])
		access, err := c.all[0].admin.EmergencyAccess(c.t.Context())
		c.must(err)
		if !slices.ContainsFunc(access.Problems, func(p api.EmergencyProblem) bool { return p.Kind == "trunks_down" }) {
			c.t.Errorf("the way is said to be %+v", access)
		}
	})
}
