//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
	"bellwether/controller/api"
	"bellwether/controller/failover/membership"
	"bellwether/controller/failover/plan"
)

// onTwoMachines runs a cluster that has grown from its only voter to two nodes.
func onTwoMachines(t *testing.T, name string, run func(c *cluster, voter, other *node)) {
	seed := number(t, "SIM_SEED", 1)
	simulateChanges(t, name, setup{seed, 1, methods[seed%2]}, func(c *cluster) {
		n := c.newMachine("n2", pki.Controller)
		c.must(n.join(c.all[0]))
		c.enlist(n)
		c.reprovision(c.all)
		run(c, c.all[0], n)
	})
}

func (n *node) addUser(name string) {
	n.c.t.Helper()
	user := crowd.Config{Domain: domain, Password: "simulated", Users: []string{name}}
	n.c.must(n.admin.AddSubscriber(n.c.t.Context(), user.Subscribers()[0], false))
}

// changeUsersAfter calls between when "leaver" is a user. Then "newcomer" takes that user's place.
func (n *node) changeUsersAfter(between func()) {
	n.c.t.Helper()
	n.addUser("leaver")
	time.Sleep(time.Second)
	between()
	n.addUser("newcomer")
	n.c.must(n.admin.RemoveSubscriber(n.c.t.Context(), "leaver@"+domain))
	time.Sleep(pace)
}

// wantUsers waits until some nodes have exactly these users beside those of the phones.
func (c *cluster) wantUsers(want string, at ...*node) {
	c.t.Helper()
	c.await("the users are "+want, func() error {
		for _, n := range at {
			got := slices.DeleteFunc([]string{"leaver", "newcomer", "latecomer"}, func(user string) bool {
				_, err := n.admin.Subscriber(c.t.Context(), user+"@"+domain)
				return err != nil
			})
			if strings.Join(got, " ") != want {
				return fmt.Errorf("%v has %v", n, got)
			}
		}
		return nil
	})
}

// differing returns the nodes that show the alarm state_differs.
func (c *cluster) differing() []*node {
	return slices.DeleteFunc(slices.Clone(c.all), func(n *node) bool {
		st, _ := n.status() // a node that is off shows none
		return !slices.ContainsFunc(st.Alarms, func(a api.Alarm) bool { return alarmCode(a) == "state_differs" })
	})
}

func (c *cluster) awaitDifferenceEverywhere() {
	c.t.Helper()
	c.await("every node shows the difference", func() error {
		if got := c.differing(); len(got) < len(c.all) {
			return fmt.Errorf("only %v do", got)
		}
		return nil
	})
}

// agreesOn checks that the cluster is whole again, with one state.
func (c *cluster) agreesOn(users string) {
	c.t.Helper()
	c.await("the cluster is whole", c.healthy)
	c.wantUsers(users, c.all...)
	c.awaitRegistrations()
	time.Sleep(15 * time.Second) // each node compares once more
	if got := c.differing(); len(got) > 0 {
		c.t.Fatalf("%v show a difference", got)
	}
}

func (c *cluster) awaitExit(n *node) {
	c.t.Helper()
	c.await(n.name+" has stopped", func() error {
		if n.process(supervisor).Context().Err() == nil {
			return fmt.Errorf("%v runs", n)
		}
		return nil
	})
	n.powerOff()
}

// keepLeadersState follows bellwether recover at a node that has a leader.
func (c *cluster) keepLeadersState(at, differs *node) {
	c.t.Helper()
	p := c.awaitRecovery(at, api.RecoverByKeeping, differs.name)
	if lost := fmt.Sprint(p.Effects.Data); !strings.Contains(lost, "newcomer") || !strings.Contains(lost, "leaver") || strings.Contains(lost, "latecomer") {
		c.t.Fatalf("the plan loses %s", lost)
	}
	if other := fmt.Sprint(p.Warnings); !strings.Contains(other, "latecomer") || strings.Contains(other, "newcomer") {
		c.t.Fatalf("the other choice loses %s", other)
	}
	c.recoverBy(at, api.RecoverByKeeping, differs.name)
	c.awaitExit(differs)
	c.recoverStopped(differs, api.RecoverByRejoin, differs.name)
	differs.boot()
}

//test:long
func TestTheVoterOfTwoTakesTheLaterLogAfterASnapshot(t *testing.T) {
	for _, name := range []string{"the other runs", "the other restarts"} {
		onTwoMachines(t, name, func(c *cluster, voter, other *node) {
			var older snapshot
			voter.changeUsersAfter(func() { older = voter.snapshot() })
			voter.goBackTo(older)
			if name == "the other restarts" {
				other.powerOff()
				other.boot()
			}
			voter.boot()
			c.agreesOn("newcomer")
		})
	}
}

//test:long
func TestVotersOfThreeTakeTheLaterLogAfterTheirSnapshots(t *testing.T) {
	simulate(t, "two go back", setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
		var older [2]snapshot
		c.all[0].changeUsersAfter(func() { older = [2]snapshot{c.all[0].snapshot(), c.all[1].snapshot()} })
		c.all[0].goBackTo(older[0])
		c.all[1].goBackTo(older[1])
		c.all[2].powerOff()
		c.all[0].boot()
		c.all[1].boot()
		time.Sleep(700 * time.Millisecond) // the two could have elected a leader
		c.all[2].boot()
		c.agreesOn("newcomer")
	})
}

// divergeTwo lets the voter serve from a snapshot while the other node is off, and then starts that.
func (c *cluster) divergeTwo(voter, other *node) {
	c.t.Helper()
	c.set(membership.WaitSetting, "off")
	var older snapshot
	voter.changeUsersAfter(func() { older = voter.snapshot() })
	other.powerOff()
	voter.goBackTo(older)
	voter.boot()
	c.wantUsers("leaver", voter)
	voter.addUser("latecomer")
	time.Sleep(time.Minute)
	other.boot()
	synctest.Wait()
	other.process(front).Freeze() // its worker process is the first to reach the voter
	time.Sleep(2 * time.Second)
	other.process(front).Thaw()
	c.awaitDifferenceEverywhere()
	c.awaitRegistrations()
}

//test:long
func TestAnOperatorChoosesBetweenTheStatesOfTwoMachines(t *testing.T) {
	onTwoMachines(t, "the voter's stays", func(c *cluster, voter, other *node) {
		c.divergeTwo(voter, other)
		c.keepLeadersState(voter, other)
		c.agreesOn("leaver latecomer")
	})
	onTwoMachines(t, "the other's stays", func(c *cluster, voter, other *node) {
		c.divergeTwo(voter, other)
		if next := fmt.Sprint(c.awaitRecovery(other, api.RecoverByChoice, "").Recovery.Next); !strings.Contains(next, "newcomer") || !strings.Contains(next, "latecomer") {
			c.t.Fatalf("the advice is %s", next)
		}
		voter.powerOff()
		other.powerOff()
		c.recoverStopped(other, api.RecoverByStart, "")
		other.boot()
		time.Sleep(5 * time.Second)
		c.recoverBy(other, api.RecoverByTakeover, voter.name)
		c.awaitRegistrations()
		c.recoverStopped(voter, api.RecoverByRejoin, voter.name)
		voter.boot()
		c.agreesOn("newcomer")
	})
}

//test:long
func TestARejoinNamesTheChangesThatATakeoverFromASnapshotLacks(t *testing.T) {
	onTwoMachines(t, "takeover", func(c *cluster, voter, other *node) {
		var older snapshot
		voter.changeUsersAfter(func() { older = voter.snapshot() })
		other.powerOff()
		voter.goBackTo(older)
		voter.boot()
		time.Sleep(5 * time.Second)
		c.recoverBy(voter, api.RecoverByTakeover, other.name)
		other.boot()
		c.awaitExit(other)
		s := c.recoverStopped(other, api.RecoverByRejoin, other.name)
		if lost := s.RejoinLoses(); !strings.Contains(lost, "subscriber remove (leaver") || !strings.Contains(lost, "newcomer") {
			c.t.Fatalf("the rejoin loses %s", lost)
		}
		other.boot()
		c.agreesOn("leaver")
	})
}

//test:long
func TestARejoinAfterARestoreListsTheLaterChangesAndNeedsNoName(t *testing.T) {
	onTwoMachines(t, "restore", func(c *cluster, voter, other *node) {
		made, err := voter.admin.Backup(c.t.Context(), "")
		c.must(err)
		voter.addUser("newcomer")
		time.Sleep(time.Second)
		voter.powerOff()
		other.powerOff()
		voter.restoreWith(made, true)
		voter.boot()
		time.Sleep(5 * time.Second)
		s := c.recoverStopped(other, api.RecoverByRejoin, "")
		if lost := s.RejoinLoses(); !strings.Contains(lost, "newcomer") {
			c.t.Fatalf("the rejoin loses %s", lost)
		}
	})
}

//test:long
func TestASurvivorThatGoesBackToBeforeItsTakeoverExits(t *testing.T) {
	onTwoMachines(t, "survivor", func(c *cluster, first, survivor *node) {
		var older snapshot
		first.changeUsersAfter(func() { older = survivor.snapshot() })
		first.powerOff()
		time.Sleep(5 * time.Second)
		c.recoverBy(survivor, api.RecoverByTakeover, first.name)
		c.awaitRegistrations()
		c.recoverStopped(first, api.RecoverByRejoin, "")
		first.boot()
		c.agreesOn("newcomer")

		survivor.goBackTo(older)
		survivor.boot()
		c.awaitExit(survivor)
		if next := fmt.Sprint(plan.Choose(c.recoverStopped(survivor, api.RecoverByStart, "")).Next); !strings.Contains(next, "recover' on "+first.name) {
			c.t.Fatalf("the advice is %s", next)
		}
		time.Sleep(5 * time.Second)
		c.recoverBy(first, api.RecoverByTakeover, survivor.name)
		c.awaitRegistrations()
		c.recoverStopped(survivor, api.RecoverByRejoin, "")
		survivor.boot()
		c.agreesOn("newcomer")
	})
}

// divergeThree leaves the latest changes only at n3, and lets the others go on without that node.
func (c *cluster) divergeThree() (n1, n2, n3 *node) {
	c.t.Helper()
	n1, n2, n3 = c.all[0], c.all[1], c.all[2]
	var older snapshot
	n1.changeUsersAfter(func() {
		older = n1.snapshot()
		n2.powerOff()
		time.Sleep(3 * time.Second)
	})
	n3.powerOff()
	n1.goBackTo(older)
	n1.boot()
	n2.boot()
	time.Sleep(5 * time.Second)
	n1.addUser("latecomer")
	n3.boot()
	c.awaitDifferenceEverywhere()
	return n1, n2, n3
}

//test:long
func TestAnOperatorChoosesWhenTheLastHolderOfAChangeReturns(t *testing.T) {
	three := setup{number(t, "SIM_SEED", 1), 3, methods[0]}
	simulate(t, "the majority's stays", three, func(c *cluster) {
		n1, n2, n3 := c.divergeThree()
		c.awaitRecovery(n1, api.RecoverByKeeping, n3.name)
		c.keepLeadersState(n2, n3)
		c.agreesOn("leaver latecomer")
	})
	simulate(t, "the holder's stays", three, func(c *cluster) {
		n1, n2, n3 := c.divergeThree()
		c.awaitRecovery(n3, api.RecoverByChoice, "")
		for _, n := range c.all {
			n.powerOff()
		}
		c.recoverStopped(n3, api.RecoverFromLog, "n1 n2")
		n3.boot()
		time.Sleep(5 * time.Second)
		for _, n := range []*node{n1, n2} {
			c.recoverStopped(n, api.RecoverByRejoin, n.name)
			n.boot()
		}
		c.agreesOn("newcomer")
	})
}

// The front of a node that has kept running asks nobody for a later log, and here it leads in a
// term for the second time. So does one that resumes from a snapshot of its memory.
//
//test:long
func TestAVoterThatResumesWithAnOldLogOverwritesNothing(t *testing.T) {
	onTwoMachines(t, "resumed", func(c *cluster, voter, other *node) {
		log, older := filepath.Join(voter.cfg.Node.DataDir, raftLog), c.tempDir()
		voter.changeUsersAfter(func() {
			synctest.Wait()
			c.must(os.CopyFS(older, os.DirFS(log)))
			voter.kill(front)
			time.Sleep(3 * time.Second)
		})
		voter.kill(front)
		synctest.Wait()
		c.must(errors.Join(os.RemoveAll(log), os.CopyFS(log, os.DirFS(older))))
		c.awaitDifferenceEverywhere()
		c.wantUsers("newcomer", other)
		voter.addUser("latecomer")
		c.keepLeadersState(voter, other)
		c.agreesOn("leaver latecomer")
	})
}

//test:long
func TestAVoterThatGoesBackToBeforeAJoinOverwritesNothing(t *testing.T) {
	simulateChanges(t, "alone again", setup{number(t, "SIM_SEED", 1), 1, methods[0]}, func(c *cluster) {
		voter, other := c.all[0], c.newMachine("n2", pki.Controller)
		var older snapshot
		voter.changeUsersAfter(func() {
			older = voter.snapshot()
			c.must(other.join(voter))
			c.enlist(other)
			c.await("the node has joined", c.healthy)
		})
		voter.goBackTo(older)
		voter.boot()
		c.awaitDifferenceEverywhere()
		c.wantUsers("newcomer", other)
		for _, n := range c.all {
			if next := fmt.Sprint(c.awaitRecovery(n, api.RecoverByChoice, "").Recovery.Next); !strings.Contains(next, "stop all nodes") {
				c.t.Fatalf("%v advises %s", n, next)
			}
		}
	})
}

//test:long
func TestTheVoterOfTwoFindsAHandoverThatItsSnapshotLacks(t *testing.T) {
	for _, back := range []string{"the former voter", "the present voter"} {
		onTwoMachines(t, back, func(c *cluster, voter, other *node) {
			n := map[string]*node{"the former voter": voter, "the present voter": other}[back]
			var older snapshot
			voter.changeUsersAfter(func() {
				older = n.snapshot()
				c.must(voter.carryOut(api.NodeDrain, voter.name))
				c.must(voter.carryOut(api.NodeResume, voter.name))
			})
			n.goBackTo(older)
			n.boot()
			c.agreesOn("newcomer")
		})
	}
}

//test:long
func TestACloneIsRefusedWhileTheOriginalServes(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		simulate(t, "clone", setup{number(t, "SIM_SEED", 1), nodes, methods[0]}, func(c *cluster) {
			c.suffer(fault{name: "clone", run: func(s *scene) {
				twin := c.leader().clone(true)
				s.judge("the clone starts", detour, func() {
					twin.boot()
					c.awaitExit(twin)
				})
				if !c.story.logged("this machine is a clone") {
					c.t.Fatal("the clone does not say why it has stopped")
				}
				twin.powerOff()
				if r := plan.Choose(twin.examine()); nodes > 1 && !strings.Contains(r.Reason, "another machine runs as node") {
					c.t.Errorf("recover at the clone says %+v", r)
				}
			}})
		})
	}
}

//test:long
func TestARenumberedCloneOfTheVoterOfTwoNeverLeads(t *testing.T) {
	for late := 4 * time.Second; late < 5*time.Second; late += 200 * time.Millisecond { // the nodes compare once a second
		onTwoMachines(t, fmt.Sprint("plugged in after ", late), func(c *cluster, voter, other *node) {
			twin := voter.clone(true)
			members, err := identity.Members(twin.cfg)
			c.must(err)
			members = members.At(map[string]string{twin.name: twin.cfg.Cluster.Address.String()})
			c.must(errors.Join(identity.MarkRenumbered(twin.cfg.Node.DataDir, true), identity.SaveMembers(twin.cfg.Node.DataDir, members)))
			c.cut(twin.host, voter.host)
			c.cut(twin.host, other.host)
			time.Sleep(late) // the clone's log is behind
			twin.boot()
			time.Sleep(late)
			c.net.Restore()
			c.awaitExit(twin)
			if got := c.differing(); len(got) > 0 {
				c.t.Fatalf("%v has taken entries of the clone", got)
			}
			voter.addUser("newcomer")
			c.agreesOn("newcomer")
		})
	}
}
