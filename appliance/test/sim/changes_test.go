//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
)

// maxNodes keeps the nodes' numbers at one digit.
const maxNodes = 9

// change is a change of the membership. Its scene's a is the node concerned.
type change struct {
	name     string
	possible func(c *cluster) bool
	run      func(s *scene)
}

func hasRoom(c *cluster) bool     { return c.nodes < maxNodes }
func hasOthers(c *cluster) bool   { return c.nodes > 1 }
func bearsALoss(c *cluster) bool  { return c.voters >= 3 }
func hasNonvoter(c *cluster) bool { return bearsALoss(c) && c.nodes > c.voters }

var (
	addController = change{"controller added", hasRoom, func(s *scene) { s.add(pki.Controller) }}
	addWorker     = change{"worker node added", hasRoom, func(s *scene) { s.add(pki.Worker) }}
	cancelJoin    = change{"join cancelled", hasRoom, (*scene).cancelJoin}
	removeAny     = change{"node removed", hasOthers, func(s *scene) { s.remove(s.a, false) }}
	removeLeader  = change{"leader removed", hasOthers, func(s *scene) { s.remove(s.leader(), false) }}
	removeDead    = change{"dead node removed", bearsALoss, func(s *scene) { s.remove(s.a, true) }}
	replaceAny    = change{"node replaced", bearsALoss, func(s *scene) { s.replace(false) }}
	replaceDead   = change{"dead node replaced", bearsALoss, func(s *scene) { s.replace(true) }}
	loseVoter     = change{"voter lost", hasNonvoter, (*scene).loseVoter}
)

// simulateChanges sets node.sync_calls, because a power cut during a change may hit the only
// copy of a group.
func simulateChanges(t *testing.T, name string, s setup, run func(*cluster)) {
	simulate(t, name, s, run, func(c *cluster) { c.syncCalls = true })
}

// undergo runs a change, with a fault in its middle if wanted.
func (c *cluster) undergo(ch change, disturbed bool) {
	c.suffer(fault{name: ch.name, run: func(s *scene) {
		s.disturbed = disturbed
		ch.run(s)
	}})
	c.giveBack()
}

// enlist and delist keep the test's own account of the members and of the number of votes.
func (c *cluster) enlist(n *node) {
	c.all, c.nodes = append(c.all, n), c.nodes+1
	controllers := len(slices.DeleteFunc(slices.Clone(c.all), func(n *node) bool { return n.role == pki.Worker }))
	c.voters = max(c.voters, []int{1, 1, 1, 3, 3, 5}[min(controllers, 5)])
	if c.voters == 2 {
		c.voters = 3
	}
}

func (c *cluster) delist(n *node) {
	c.all, c.nodes = c.others(n), c.nodes-1
	c.voters = min(c.voters, []int{0, 1, 2, 3, 3, 5}[min(c.nodes, 5)])
}

func (c *cluster) others(n *node) []*node {
	return slices.DeleteFunc(slices.Clone(c.all), func(o *node) bool { return o == n })
}

// freeName is often the name of a removed node.
func (c *cluster) freeName() string {
	for i := 1; ; i++ {
		if name := fmt.Sprint("n", i); c.named(name) == nil {
			return name
		}
	}
}

func (s *scene) add(role string) {
	n, leader := s.newMachine(s.freeName(), role), s.leader()
	f := s.drawFault(append([]*node{leader, leader, n, n}, s.all...), "", "process starts", "as non-voter", string(membership.FinishJoin), string(membership.Promote))
	s.enlist(n)
	s.operate("joined", f, func() error { return n.join(leader) }, s.healthy)
	s.reprovision(s.all)
}

// cancelJoin has a machine join and not start. Other changes are refused until the join is cancelled.
func (s *scene) cancelJoin() {
	n, leader := s.newMachine(s.freeName(), pki.Controller), s.leader()
	s.await("the machine has joined", func() error { return n.enrol(leader) })
	if s.nodes > 1 && leader.carryOut(api.NodeRemove, s.a.name) == nil {
		s.t.Fatalf("%v is removed while %v is joining", s.a, n)
	}
	s.operate("cancelled", s.drawFault(s.all, ""), s.removal(n), s.healthy)
	s.comeBack(n)
}

func (s *scene) remove(n *node, dead bool) {
	leader, survivors := s.leader(), s.others(n)
	s.reprovision(survivors)
	victims := append([]*node{n, n, leader, leader}, survivors...)
	if dead {
		s.judge("power off", leaseEnd, n.powerOff)
		victims = survivors
	}
	first := s.drawFault(victims, "")
	second := s.drawFault(victims, "", "audit: node remove", string(membership.Promote), string(membership.RemoveServer), "lost leadership")
	if s.random.IntN(3) == 0 {
		second = nil
	} else {
		first = nil
	}
	s.delist(n)
	// Force spares the wait for the bindings that earlier moves have left to expire.
	s.operate("drained", first, func() error {
		return survivors[0].run(api.PlanRequest{Kind: api.NodeRemove, Target: n.name, Force: true})
	})
	s.must(s.crowd.Settle(s.t.Context()))
	s.moveUsersOff(n)
	s.operate("removed", second, s.removal(n), s.healthy)
	s.comeBack(n)
}

// moveUsersOff has the phones re-register until a drained node has no users.
func (s *scene) moveUsersOff(n *node) {
	s.await("the users have moved", func() error {
		s.must(errors.Join(s.refresh(), s.inFlight.refresh()))
		time.Sleep(pace)
		st, err := s.all[0].status()
		if i := slices.IndexFunc(st.Workers, func(w api.Worker) bool { return w.Node == n.name && w.Users > 0 }); i >= 0 {
			return fmt.Errorf("%s has %d users", st.Workers[i].ID, st.Workers[i].Users)
		}
		return err
	})
}

// runs reports whether the node's supervisor does.
func (n *node) runs() bool {
	p := n.process(supervisor)
	return p != nil && p.Context().Err() == nil
}

// removal returns the operator's command, which fails until n is no member.
func (c *cluster) removal(n *node) func() error {
	return func() error {
		ctx, admin := c.t.Context(), c.all[0]
		p, err := admin.admin.Plan(ctx, api.PlanRequest{Kind: api.NodeRemove, Target: n.name})
		switch {
		case err != nil || p.Removal == nil:
			return err
		case !p.Removal.Begun:
			err = admin.carryOut(api.NodeRemove, n.name)
		case !n.runs() && len(p.Effects.Data) > 0: // the holder of its call records has restarted since
			err = admin.run(api.PlanRequest{Kind: api.NodeRemove, Target: n.name, Force: true})
		}
		return errors.Join(err, fmt.Errorf("%v is still a member: %v", n, p.Removal.Waiting))
	}
}

func (s *scene) replace(dead bool) {
	old, survivors := s.a, s.others(s.a)
	if dead {
		s.judge("power off", leaseEnd, old.powerOff)
	}
	n, admin := s.newMachine(old.name, old.role), survivors[0]
	s.operate("revoked", nil, func() error { return admin.carryOut(api.NodeReplace, old.name) })
	f := s.drawFault(append([]*node{n, n}, survivors...), "", "process starts", "as non-voter", string(membership.Promote))
	s.all = append(survivors, n)
	s.must(s.crowd.Settle(s.t.Context()))
	s.operate("joined", f, func() error {
		st, err := admin.status()
		if err != nil || st.Leader == "" || st.Leader == n.name {
			return fmt.Errorf("%q leads: %w", st.Leader, err)
		}
		return n.join(s.named(st.Leader))
	}, func() error { return admin.carryOut(api.NodeResume, n.name) }, s.healthy)
	s.comeBack(old)
}

// loseVoter leaves the leader off until a non-voter has its vote.
func (s *scene) loseVoter() {
	lost := s.leader()
	survivors := s.others(lost)
	s.judge("power off", leaseEnd, lost.powerOff)
	time.Sleep(membership.LostAfter - 10*time.Second)
	s.must(s.crowd.Settle(s.t.Context()))
	s.operate("successor promoted", s.drawFault(survivors, string(membership.Promote)), func() error {
		st, err := survivors[0].status()
		if slices.ContainsFunc(st.Nodes, func(n api.Node) bool { return n.Name == lost.name && n.Votes }) {
			return fmt.Errorf("%v still votes", lost)
		}
		return err
	})
	lost.boot()
}

// comeBack starts a machine with a revoked certificate, which has to stop by itself.
func (s *scene) comeBack(n *node) {
	s.must(s.crowd.Settle(s.t.Context()))
	s.judge("back with its old disk", detour, func() {
		n.powerOff()
		n.boot()
		s.await("the removed node stops", func() error {
			if n.process(supervisor).Context().Err() == nil {
				return errors.New("the node runs")
			}
			return nil
		})
	})
}
