//go:build !race || soak

package sim

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/ops/backup"
	"bellwether/appliance/ops/upgrade"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
	"bellwether/controller/link/rpc"
)

// simulateTwo runs a cluster that has grown to two nodes from one, or shrunk from three.
// a is its leader.
func simulateTwo(t *testing.T, name string, from int, run func(s *scene)) {
	seed := number(t, "SIM_SEED", 1)
	simulateChanges(t, name, setup{seed, from, methods[seed%2]}, func(c *cluster) {
		if from == 1 {
			n := c.newMachine("n2", pki.Controller)
			c.must(n.join(c.all[0]))
			c.enlist(n)
			c.reprovision(c.all)
		} else {
			c.undergo(removeAny, false)
		}
		c.suffer(fault{name: name, run: func(s *scene) {
			s.a = c.leader()
			s.b = c.others(s.a)[0]
			run(s)
		}})
	})
}

func (s *scene) wantAlarm(at *node, code, text string) {
	s.t.Helper()
	st, err := at.status()
	if !slices.ContainsFunc(st.Alarms, func(a api.Alarm) bool { return a.Code == code && strings.Contains(a.Text+a.WhatToDo, text) }) {
		s.t.Fatalf("%v has the alarms %+v, %v; want %s with %q", at, st.Alarms, err, code, text)
	}
}

// answersSIP reports whether a node's own service address answers on that machine.
func (n *node) answersSIP() bool {
	p, at := n.host.Start("probe"), netip.AddrPortFrom(n.cfg.SIP.Address, n.cfg.SIP.PCSCF)
	defer p.Exit(0)
	ctx, cancel := context.WithTimeout(p.Context(), pace)
	defer cancel()
	_, err := p.Dial(ctx, "tcp", nil, at.String())
	return err == nil
}

// takeOver repeats the command until n has noticed that the other node is gone.
func (s *scene) takeOver(n *node) {
	s.t.Helper()
	s.await("the takeover is done", func() error { return n.carryOut(api.ClusterTakeover, "") })
	s.voters = 1
	s.servesAll(n)
}

func (s *scene) servesAll(n *node) {
	s.t.Helper()
	st, err := n.status()
	s.must(err)
	elsewhere := func(w api.Worker) bool { return w.Serving == "" || s.named(w.Serving) != n }
	notHeld := func(o api.Node) bool { return o.Holder != n.name && (o.Name != n.name || o.Holder != "") }
	if st.Leader != n.name || slices.ContainsFunc(st.Workers, elsewhere) || slices.ContainsFunc(st.Nodes, notHeld) {
		s.t.Fatalf("%v does not serve everything: %+v", n, st)
	}
}

func (s *scene) stopsWithin(n *node, d time.Duration) {
	s.t.Helper()
	if time.Sleep(d); n.process(supervisor).Context().Err() == nil || !s.story.logged("has taken over, so this node") {
		s.t.Fatalf("%v has not stopped for the takeover within %v", n, d)
	}
	n.powerOff()
}

// awaitPhones outlasts the resets of the connections that ended while nobody served.
func (s *scene) awaitPhones() {
	s.await("the phones have reconnected", func() error { return s.crowd.Settle(s.t.Context()) })
}

func (s *scene) rejoin(n *node) {
	s.awaitPhones()
	s.judge("rejoined", detour, func() {
		_, err := backup.Rejoin(n.cfg)
		s.must(err)
		n.host.SetImage(nil) // the simulated disk has the store
		n.boot()
		s.await("the node is back", s.healthy)
		s.giveBack()
	})
}

//test:long
func TestEitherOfTwoMachinesCanBeRebooted(t *testing.T) {
	for _, from := range []int{1, 3} {
		simulateTwo(t, "two rebooted", from, func(s *scene) {
			time.Sleep(7 * time.Second)
			s.wantAlarm(s.b, "single_point_of_failure:"+s.a.name, "witness")
			s.voters = 1
			s.judge("drained and off", detour, func() {
				s.must(s.b.carryOut(api.NodeDrain, s.a.name))
				s.a.powerOff()
			})
			s.a.boot()
			s.await("the node is resumed", func() error { return s.b.carryOut(api.NodeResume, s.a.name) })
			s.giveBack()
			st, err := s.a.status()
			s.must(errors.Join(err, upgrade.Unwell(st), s.crowd.Settle(s.t.Context())))
			s.judge("stopped", detour, func() {
				s.must(s.b.askFront(s.t.Context(), rpc.Leave, nil))
				s.b.powerOff()
			})
			s.servesAll(s.a)
			s.b.boot()
		})
	}
}

//test:long
func TestTheSurvivorOfTwoMachinesTakesOver(t *testing.T) {
	for _, from := range []int{1, 3} {
		simulateTwo(t, "two, one lost", from, func(s *scene) {
			for _, n := range s.all {
				if err := n.carryOut(api.ClusterTakeover, ""); !strings.Contains(fmt.Sprint(err), "is up") {
					s.t.Fatalf("got %v, want a refusal while both nodes are up", err)
				}
			}
			s.refuses = true
			s.judge("taken over", linkEnd+linkEnd, func() {
				s.a.powerOff()
				s.takeOver(s.b)
			})
			s.refuses = false
			s.story.nextFault()
			s.a.boot()
			s.stopsWithin(s.a, 2*time.Second)
			s.cut(s.a.host, s.b.host)
			s.a.boot() // it remembers
			s.stopsWithin(s.a, pace)
			if s.story.logged("group served") || s.story.logged("serving service addresses") {
				s.t.Fatalf("%v has served its old state", s.a)
			}
			s.net.Restore()
			s.rejoin(s.a)
		})
	}
}

//test:long
func TestADrainedOneOfTwoMachinesCanTakeOver(t *testing.T) {
	simulateTwo(t, "two, one drained", 1, func(s *scene) {
		s.judge("drained", detour, func() { s.must(s.b.carryOut(api.NodeDrain, s.a.name)) })
		time.Sleep(5 * time.Second)
		s.awaitPhones()
		s.refuses = true
		s.judge("taken over", linkEnd+linkEnd, func() {
			s.b.powerOff()
			s.takeOver(s.a)
		})
		s.rejoin(s.b)
	})
}

//test:long
func TestAMachineThatWasNotOffYieldsToTheTakeover(t *testing.T) {
	simulateTwo(t, "two, one cut off", 1, func(s *scene) {
		s.cut(s.a.host, s.b.host)
		s.cut(s.a.host, s.phones)
		time.Sleep(5 * time.Second) // a takes the groups of b, in its own history
		s.takeOver(s.b)
		s.awaitPhones()
		s.everyCopy, s.refuses = true, true // both nodes announce the addresses for a moment
		s.judge("heard again", diskStall, func() {
			s.net.Restore()
			s.stopsWithin(s.a, 2*time.Second)
		})
		s.servesAll(s.b)
		s.rejoin(s.a)
	})
}

//test:long
func TestTheVoterOfTwoMachinesAsksBeforeItServes(t *testing.T) {
	simulateTwo(t, "two, one starts", 1, func(s *scene) {
		startsAlone := func(n *node, serves bool) {
			s.t.Helper()
			s.a.powerOff()
			s.b.powerOff()
			n.boot()
			if time.Sleep(8 * time.Second); n.answersSIP() != serves {
				s.t.Fatalf("%v serves: %v, want %v", n, !serves, serves)
			}
		}
		otherStarts := func() {
			s.b.boot()
			s.await("both serve", s.healthy)
		}
		startsAlone(s.a, false)
		s.wantAlarm(s.a, "controllers_waiting", "bellwether recover")
		otherStarts()

		s.b.powerOff()
		s.a.kill(front)
		if time.Sleep(3 * time.Second); !s.a.answersSIP() {
			s.t.Fatal("a restarted front waits, although its node has kept running")
		}
		otherStarts()

		startsAlone(s.a, false)
		s.takeOver(s.a)
		time.Sleep(6 * time.Second)
		all, err := s.a.admin.Incidents(s.t.Context())
		if !slices.ContainsFunc(all, func(in api.Incident) bool {
			return in.Cause == "cluster_down" && time.Since(in.Start) < 20*time.Second && in.OutageMS != nil && *in.OutageMS >= 8000
		}) {
			s.t.Fatalf("the incidents lack the power cut: %+v, %v", all, err)
		}
		s.rejoin(s.b)

		s.set(membership.WaitSetting, "off")
		startsAlone(s.a, true)
		otherStarts()
		startsAlone(s.b, false)
		p, err := s.b.admin.Plan(s.t.Context(), api.PlanRequest{Kind: api.ClusterTakeover})
		if !strings.Contains(fmt.Sprint(p.Warnings), membership.WaitSetting+" is off") || p.Effects.Exposed == 0 {
			s.t.Fatalf("got %v, %v; want warnings of the setting, and of what it may have missed", p.Warnings, err)
		}
		s.takeOver(s.b)
		s.a.boot()
		s.stopsWithin(s.a, 2*time.Second)
		s.rejoin(s.a)
	})
}
