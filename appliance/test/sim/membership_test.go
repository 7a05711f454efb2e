//go:build !race || soak

package sim

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
	"bellwether/controller/machine"
)

// TestEachChange runs each change of the membership, without and with a fault in its middle.
//
//test:long
func TestEachChange(t *testing.T) {
	seed := number(t, "SIM_SEED", 1)
	for _, row := range []struct {
		name    string
		nodes   int
		changes []change
	}{
		{"grow and shrink", 1, []change{addController, addController, removeLeader, removeAny}},
		{"five voters", 3, []change{addController, addController, removeDead, cancelJoin}},
		{"replace", 3, []change{replaceAny, addWorker, replaceDead, loseVoter}},
	} {
		for i, disturbed := range []bool{false, true} {
			simulateChanges(t, row.name, setup{seed, row.nodes, methods[(seed+uint64(i))%2]}, func(c *cluster) {
				for _, ch := range row.changes {
					c.undergo(ch, disturbed)
				}
			})
		}
	}
}

//test:long
func TestANewcomerThatNeverCatchesUpIsRemoved(t *testing.T) {
	simulate(t, "never started", setup{number(t, "SIM_SEED", 1), 1, methods[0]}, func(c *cluster) {
		c.suffer(fault{name: "join abandoned", run: func(s *scene) {
			n := s.newMachine("n2", pki.Controller)
			s.must(n.enrol(s.a))
			time.Sleep(membership.JoinTimeout + 5*time.Second)
			if !s.story.logged("did not catch up within 10 minutes") {
				s.t.Fatal("the join is not cancelled")
			}
			s.comeBack(n)
		}})
		c.undergo(addController, false)
	})
}

// A user moves with the first phone that re-registers, while the second still uses the old P-CSCF.
func TestARemovalWaitsForAUsersSecondPhone(t *testing.T) {
	simulate(t, "second phone", setup{1, 3, methods[0]}, func(c *cluster) {
		ctx, s, n := c.t.Context(), &scene{cluster: c}, c.named("n3")
		c.reprovision(c.others(n))
		users := c.crowd.Users()
		aor := users[slices.IndexFunc(users, func(aor string) bool {
			u, _ := n.admin.User(ctx, aor)
			return u.PCSCF.Home == "p3"
		})]
		second, err := phone.New(phone.Config{
			Machine: machine.Machine{Virtual: c.phones.Start("second")}, AOR: aor, Instance: "desk", Password: "simulated",
			Domain: domain, LocalIP: address(100), Proxy: netip.AddrPortFrom(address(11), 5060), Quiet: true,
		})
		c.must(err)
		defer second.Close()
		c.must(second.Register(ctx))
		c.must(n.carryOut(api.NodeRemove, n.name))
		time.Sleep(time.Second)
		s.moveUsersOff(n)
		time.Sleep(10 * time.Second)
		if err := c.removal(n)(); !strings.Contains(fmt.Sprint(err), "1 phone must re-register") {
			c.t.Fatalf("got %v, want a wait for the phone", err)
		}
		c.must(second.Register(ctx))
		c.await("the node is removed", c.removal(n))
	})
}

// The plan does not know yet that the third voter is down.
func TestAVoterIsNotRevokedJustAfterAnotherHasFailed(t *testing.T) {
	simulate(t, "replace", setup{1, 3, methods[0]}, func(c *cluster) {
		leader := c.leader()
		replaced, failed := c.others(leader)[0], c.others(leader)[1]
		c.must(leader.carryOut(api.NodeDrain, replaced.name))
		time.Sleep(time.Second)
		failed.powerOff()
		if err := leader.carryOut(api.NodeReplace, replaced.name); !strings.Contains(fmt.Sprint(err), "quorum") {
			c.t.Fatalf("got %v, want a refusal", err)
		}
		_, err := leader.admin.Set(c.t.Context(), "ha.giveback", "manual")
		c.must(err)
	})
}

func TestANodeKnowsTheMembersBeforeItHasReplayedItsLog(t *testing.T) {
	simulate(t, "restarted", setup{1, 3, methods[0]}, func(c *cluster) {
		n1 := c.named("n1")
		c.must(c.newMachine("n4", pki.Worker).enrol(n1))
		time.Sleep(time.Second)
		for _, n := range c.all {
			n.powerOff()
		}
		n1.boot()
		time.Sleep(time.Second)
		if st, err := n1.status(); !slices.ContainsFunc(st.Nodes, func(n api.Node) bool { return n.Name == "n4" && n.Joining }) {
			c.t.Errorf("got %+v, %v; want n4 as joining", st.Nodes, err)
		}
	})
}
