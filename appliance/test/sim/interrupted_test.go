//go:build !race || soak

package sim

import (
	"fmt"
	"testing"
	"time"

	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
)

// At the start of the log, n1 is the only voter.
//
//test:long
func TestANewNodeWithTheFoundersNameDoesNotElectItself(t *testing.T) {
	simulateChanges(t, "cut off", setup{1, 1, methods[0]}, func(c *cluster) {
		for i := range 300 {
			_, err := c.leader().admin.Set(c.t.Context(), "ha.spread_per_second", fmt.Sprint(100+i))
			c.must(err)
		}
		c.undergo(addController, false)
		c.undergo(removeLeader, false)
		n, leader := c.newMachine("n1", pki.Controller), c.leader()
		catchingUp := c.story.expect("sending older logs")
		c.must(n.join(leader))
		<-catchingUp
		time.Sleep(2 * ms)
		(&scene{cluster: c}).cut(n.host, leader.host)
		for _, step := range []string{"cut off", "restarted"} {
			time.Sleep(2 * time.Second)
			if st, err := n.status(); err != nil || st.Leader == n.name {
				c.t.Fatalf("%s: %q leads, %v", step, st.Leader, err)
			}
			n.kill(front)
		}
		c.net.Restore()
		c.enlist(n)
		c.await("the cluster is healthy", c.healthy)
	})
}

// Until the group has another standby, the drained worker has its only other copy.
//
//test:long -run ^for_good,
func TestAGroupReturnsToADrainedWorkerWhoseSuccessorLosesPower(t *testing.T) {
	interruptDrain(t, "for good", (*node).powerOff)
	interruptDrain(t, "for less than its lease", func(n *node) {
		n.powerOff()
		n.boot()
	})
}

func interruptDrain(t *testing.T, name string, fault func(successor *node)) {
	simulateChanges(t, name, setup{1, 3, methods[0]}, func(c *cluster) {
		leader := c.leader()
		id := "s" + leader.name[1:]
		before, err := leader.admin.Worker(c.t.Context(), id)
		c.must(err)
		released := c.story.expect("group released")
		c.running.Go(func() { _ = leader.carryOut(api.NodeRemove, leader.name) }) // the outcome below is what counts
		<-released
		fault(c.named("n" + before.Standby[1:]))
		time.Sleep(3 * time.Second)
		if w, err := leader.admin.Worker(c.t.Context(), id); err != nil || !w.Connected || w.Serving == before.Standby {
			c.t.Errorf("got %+v, %v; want the group in service", w, err)
		}
	})
}

// A failover or a giveback can make a switch of the plan before its turn.
//
//test:long
func TestADrainGoesOnWhenItsGroupsFailOver(t *testing.T) {
	simulate(t, "worker killed", setup{1, 3, methods[0]}, func(c *cluster) {
		leader := c.leader()
		drained := c.others(leader)[0]
		released := c.story.expect("group released")
		c.running.Go(func() {
			<-released
			drained.kill(worker)
		})
		p, err := leader.admin.Plan(c.t.Context(), api.PlanRequest{Kind: api.NodeDrain, Target: drained.name})
		c.must(err)
		r, err := leader.admin.RunPlan(c.t.Context(), api.PlanRun{Request: p.Request, Basis: p.Basis}, nil)
		c.must(err)
		if r.Result != api.Done && r.Result != api.Unknown { // as of a switch that the kill interrupts
			c.t.Errorf("the drain is %s: %s", r.Result, r.Error)
		}
	})
}
