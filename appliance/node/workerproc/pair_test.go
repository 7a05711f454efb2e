package workerproc

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

func TestRegistrationsSurviveTheirWorkerProcess(t *testing.T) {
	pairOf(t, func(t *testing.T, c *two) {
		p1, p2 := c.group("p1"), c.group("p2")
		at1, at2 := flowAt("n3", 1), flowAt("n3", 2)
		if err := errors.Join(c.register("alice", p1, at1), c.register("bob", p2, at2)); err != nil {
			t.Fatal(err)
		}
		if !c.reached("alice", "bob", p1, at1, "before") {
			t.Fatal("nobody is reached while all is well")
		}
		c.cutOff("n1")
		c.takeOver("n1", state.Exit)
		if got := len(*c.procs["n2"].engines.Load()); got != 6 {
			t.Errorf("the partner serves %d groups, want all 6", got)
		}
		if !c.reached("alice", "bob", p1, at1, "one-way") || !c.reached("bob", "alice", p2, at2, "other-way") {
			t.Error("a registered user is not reached after the takeover")
		}
		c.procs["n1"].stop()
		c.begin("n1")
		c.synced()
		if got := len(*c.procs["n1"].engines.Load()); got != 0 {
			t.Errorf("the process that came back serves %d groups by itself", got)
		}
		// Back: each group is given up, then taken over.
		for g := range c.state().Groups() {
			if g.Home[1:] != "1" {
				continue
			}
			if _, err := c.procs["n2"].yield(t.Context(), rpc.YieldMsg{Group: g.ID, Epoch: g.Epoch}); err != nil {
				t.Fatalf("yield %d: %v", g.ID, err)
			}
			g, _ := c.state().Group(g.ID)
			r := c.commit(state.Command{Takeover: &state.Takeover{Group: g.ID, From: g.Serving, To: g.Home, Epoch: g.Epoch, Reason: state.Planned}})
			if err := r.Check(); err != nil {
				t.Fatal(err)
			}
		}
		sleep(0)
		if len(*c.procs["n1"].engines.Load()) != 3 || len(*c.procs["n2"].engines.Load()) != 3 {
			t.Error("the groups are not back at home")
		}
		if !c.reached("alice", "bob", p1, at1, "again-one-way") || !c.reached("bob", "alice", p2, at2, "again-other-way") {
			t.Error("a registered user is not reached after the groups were given back")
		}
	})
}

// kept counts what the store of a process holds of a group.
func kept(p *process, group uint32) (n int) {
	p.store.Range(group, func(ha.Record) bool { n++; return true })
	return n
}

// A node that no longer backs a group up keeps its records until the next one
// has them all, and no longer.
func TestRecordsLeaveWithThePartner(t *testing.T) {
	pairOf(t, func(t *testing.T, c *two) {
		s1, at := c.group("s1"), flowAt("n3", 1)
		if err := c.register("alice", c.group("p1"), at); err != nil {
			t.Fatal(err)
		}
		c.begin("n3")
		sleep(3 * time.Second)
		had := kept(c.procs["n2"], s1)
		for _, pair := range [][2]string{{"p1", "p3"}, {"i1", "i3"}, {"s1", "s3"}, {"p3", "p1"}, {"i3", "i1"}, {"s3", "s1"}} {
			if err := c.commit(state.Command{SetPartner: &state.SetPartner{Worker: pair[0], Partner: pair[1]}}).Check(); err != nil {
				t.Fatal(err)
			}
		}
		sleep(0)
		if n := kept(c.procs["n2"], s1); had == 0 || n != had {
			t.Errorf("the former partner has %d of %d records before the next one is in sync", n, had)
		}
		c.synced()
		if old, next := kept(c.procs["n2"], s1), kept(c.procs["n3"], s1); old != 0 || next != had {
			t.Errorf("the former partner keeps %d records, the next one has %d of %d", old, next, had)
		}
	})
}

// Who is assigned to a group that has no registration of his is given up soon
// after a takeover, unless the standby may lack what the last server held.
func TestWhoHasNoRegistrationIsGivenUpAfterATakeover(t *testing.T) {
	for _, synced := range []bool{true, false} {
		t.Run(fmt.Sprintf("standby in sync %v", synced), func(t *testing.T) {
			pairOf(t, func(t *testing.T, c *two) {
				g, _ := c.state().Group(c.group("s1"))
				c.cutOff("n1")
				c.commit(state.Command{Assign: &state.Assign{Kind: state.SCSCF, User: "ghost", Hint: g.ID}})
				if !synced {
					c.commit(state.Command{SetSynced: &state.SetSynced{Group: g.ID, Epoch: g.Epoch, Standby: g.Standby(), Seq: g.SyncSeq + 1}})
				}
				sleep(time.Second) // the standby hears nothing any more
				r := c.commit(state.Command{Takeover: &state.Takeover{Group: g.ID, From: g.Serving, To: g.Standby(), Epoch: g.Epoch, Reason: state.Silent, Forced: !synced}})
				if err := r.Check(); err != nil {
					t.Fatal(err)
				}
				sleep(30 * time.Second)
				if _, assigned := c.state().Assignment(state.SCSCF, "ghost"); assigned == synced {
					t.Errorf("assigned after 30 s: %v", assigned)
				}
			})
		})
	}
}

// A node that was down while another one took its place as a partner forgets the
// records that its journal still has, once it knows the present state.
func TestRecordsOfAFormerPartnerLeaveAfterARestart(t *testing.T) {
	pairOf(t, func(t *testing.T, c *two) {
		s1 := c.group("s1")
		if err := c.register("alice", c.group("p1"), flowAt("n3", 1)); err != nil {
			t.Fatal(err)
		}
		c.begin("n3")
		sleep(3 * time.Second)
		c.cutOff("n2")
		c.takeOver("n2", state.Exit)
		if kept(c.procs["n2"], s1) == 0 {
			t.Fatal("the journal has no records of the group")
		}
		c.procs["n2"].stop()
		for _, pair := range [][2]string{{"p1", "p3"}, {"i1", "i3"}, {"s1", "s3"}, {"p3", "p1"}, {"i3", "i1"}, {"s3", "s1"}} {
			if err := c.commit(state.Command{SetPartner: &state.SetPartner{Worker: pair[0], Partner: pair[1]}}).Check(); err != nil {
				t.Fatal(err)
			}
		}
		sleep(5 * time.Second)
		if g, _ := c.state().Group(s1); !g.Synced {
			t.Fatal("the next partner is not in sync")
		}
		p := c.begin("n2")
		sleep(5 * time.Second)
		if n := kept(p, s1); n != 0 {
			t.Errorf("the former partner keeps %d records", n)
		}
		if n := kept(c.procs["n3"], s1); n == 0 {
			t.Error("the next one has none")
		}
	})
}

// Whatever the moment at which a worker process is cut off: who was told that he
// is registered is reached through its partner.
//
//test:long -run ^0$
func TestARegistrationThatWasAnsweredIsNeverLost(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			pairOf(t, func(t *testing.T, c *two) {
				rnd := rand.New(rand.NewPCG(seed, 1))
				p1, p2 := c.group("p1"), c.group("p2")
				if err := c.register("bob", p2, flowAt("n3", 1)); err != nil {
					t.Fatal(err)
				}
				victim, after := int(rnd.Int64N(3)), time.Duration(rnd.Int64N(int64(6*time.Millisecond)))
				registered := map[string]sipmsg.Flow{}
				for i := range 3 {
					if i == victim {
						c.before = func() { time.AfterFunc(after, func() { c.cut("n1") }) }
					}
					user, flow := fmt.Sprint("user", i), flowAt("n3", uint16(10+i))
					if c.register(user, p1, flow) == nil {
						registered[user] = flow
					}
					c.before = nil
				}
				c.takeOver("n1", state.Silent)
				for user, flow := range registered {
					if !c.reached("bob", user, p2, flowAt("n3", 1), "to-"+user) || !c.reached(user, "bob", p1, flow, "of-"+user) {
						t.Errorf("%s is not reached; cut off %v after the credentials of user %d were sent", user, after, victim)
					}
				}
				if len(registered) < victim {
					t.Errorf("only %d registered before user %d", len(registered), victim)
				}
			})
		})
	}
}
