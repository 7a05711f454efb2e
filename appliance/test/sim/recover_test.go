//go:build !race || soak

package sim

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"bellwether/appliance/ops/backup"
	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/failover/plan"
	"bellwether/controller/link/rpc"
	"bellwether/controller/machine"
)

// awaitRecovery returns the plan of bellwether recover at a running node, once it has this action.
func (c *cluster) awaitRecovery(n *node, action, off string) (p api.Plan) {
	c.t.Helper()
	c.await("recover picks "+action, func() (err error) {
		p, err = n.admin.Plan(c.t.Context(), api.PlanRequest{Kind: api.Recover})
		if err == nil && (p.Recovery.Action != action || strings.Join(p.Recovery.Off, " ") != off) {
			err = fmt.Errorf("it picks %+v", *p.Recovery)
		}
		return err
	})
	return p
}

// recoverBy runs that plan, which the node refuses without the names.
func (c *cluster) recoverBy(n *node, action, off string) {
	c.t.Helper()
	p := c.awaitRecovery(n, action, off)
	run := api.PlanRun{Request: p.Request, Basis: p.Basis}
	if _, err := n.admin.RunPlan(c.t.Context(), run, nil); !strings.Contains(fmt.Sprint(err), "not confirmed") {
		c.t.Fatalf("got %v, want a refusal without the names", err)
	}
	run.Off = p.Recovery.Off
	if r, err := n.admin.RunPlan(c.t.Context(), run, nil); err != nil || r.Result != api.Done {
		c.t.Fatalf("%s: %+v, %v", action, r, err)
	}
}

// examine is what 'bellwether recover' finds on a machine whose node is stopped.
func (n *node) examine() plan.Situation {
	n.detach(filepath.Join(n.cfg.Node.DataDir, raftLog, "raft.db"))
	shell := n.host.Start("shell")
	defer shell.Exit(0)
	s, _, err := backup.Examine(shell.Context(), machine.Machine{Virtual: shell}, n.cfg, n.id)
	n.c.must(err)
	return s
}

// recoverStopped is bellwether recover on the machine of a node that is off. It returns what it has found.
func (c *cluster) recoverStopped(n *node, action, off string) plan.Situation {
	c.t.Helper()
	var err error
	s := n.examine()
	if r := plan.Choose(s); r.Action != action || strings.Join(r.Off, " ") != off {
		c.t.Fatalf("at %v recover picks %+v; want %s with %q off", n, r, action, off)
	}
	switch action {
	case api.RecoverByRejoin:
		_, err = backup.Rejoin(n.cfg)
		n.host.SetImage(nil) // the simulated disk has the store
	case api.RecoverFromLog:
		_, err = consensus.Recover(filepath.Join(n.cfg.Node.DataDir, raftLog), n.name, n.id.ClusterID)
	}
	c.must(err)
	return s
}

func (c *cluster) awaitRegistrations() {
	c.t.Helper()
	c.await("the phones are back", func() error { return c.crowd.Refresh(c.t.Context()) })
}

var (
	advisesStart = regexp.MustCompile(`\bstart (n\d|(the |any |the other )?nodes?\b)`)
	advisesPlan  = regexp.MustCompile(`'bellwether ((?:node|worker) \w+) ([a-z]\d)( --force)?'`)
	// advisesRecover does not match where the advice names another machine or a later time.
	advisesRecover = regexp.MustCompile(`run 'bellwether recover'($|;)`)
)

// adviceHolds checks what the alarms and bellwether recover advise at a node that has gone on
// without the others, and that has the mailboxes.
func (c *cluster) adviceHolds(n *node) {
	c.t.Helper()
	st, err := n.status()
	c.must(err)
	p, err := n.admin.Plan(c.t.Context(), api.PlanRequest{Kind: api.Recover})
	c.must(err)
	all := slices.Concat(p.Recovery.Next, p.Warnings)
	for _, a := range st.Alarms {
		all = append(all, a.WhatToDo, a.CauseWhatToDo)
	}
	for _, do := range slices.Compact(slices.Sorted(slices.Values(all))) {
		if advisesStart.MatchString(do) || strings.Contains(do, "backup") || strings.Contains(do, "of two") && len(c.all) != 2 ||
			advisesRecover.MatchString(do) && len(p.Steps) == 0 {
			c.t.Errorf("%v advises %q", n, do)
		}
		for _, m := range advisesPlan.FindAllStringSubmatch(do, -1) {
			if _, err := n.admin.Plan(c.t.Context(), api.PlanRequest{Kind: m[1], Target: m[2], Force: m[3] != ""}); err != nil {
				c.t.Errorf("%v advises %q, and refuses it: %v", n, do, err)
			}
		}
	}
}

// wantOnlyAlarms checks the alarms that remain when the advice has been followed.
func (c *cluster) wantOnlyAlarms(codes ...string) {
	c.t.Helper()
	c.await("the alarms have ended", func() error {
		for _, n := range c.all {
			st, err := n.status()
			if left := slices.DeleteFunc(st.Alarms, func(a api.Alarm) bool { return slices.Contains(codes, alarmCode(a)) }); err != nil || len(left) > 0 {
				return fmt.Errorf("%v still shows%s: %w", n, listAlarms(left), err)
			}
		}
		return nil
	})
}

//test:long
func TestTheSurvivorOfATakeoverServesAfterItsRestart(t *testing.T) {
	simulateTwo(t, "two, survivor restarts", 1, func(s *scene) {
		s.awaitRecovery(s.b, api.RecoverNothing, "")
		s.a.powerOff()
		died := time.Now()
		time.Sleep(40 * time.Second) // an operator takes longer than a front keeps its measurements
		s.recoverBy(s.b, api.RecoverByTakeover, s.a.name)
		s.voters = 1
		s.servesAll(s.b)
		s.awaitRegistrations()
		time.Sleep(recordedAfter)
		s.adviceHolds(s.b)
		all, err := s.b.admin.Incidents(s.t.Context())
		if len(all) != 1 || all[0].Text != s.a.name+" went down" || all[0].Start.Sub(died).Abs() > linkEnd {
			s.t.Fatalf("got %+v, %v; want one incident, from %v", all, err, died)
		}
		s.cost(all[0], 40*time.Second, 45*time.Second, "0 registrations, calls unknown")

		s.b.powerOff()
		s.cut(s.a.host, s.b.host)
		s.a.boot() // it has heard nothing
		s.b.boot()
		if time.Sleep(8 * time.Second); s.a.answersSIP() || !s.b.answersSIP() {
			s.t.Fatalf("the old voter serves: %v, the survivor: %v; want only the survivor", s.a.answersSIP(), s.b.answersSIP())
		}
		s.a.powerOff()
		s.net.Restore()
		s.awaitRegistrations()

		s.recoverStopped(s.a, api.RecoverByRejoin, "")
		s.a.boot()
		s.await("the node is back", s.healthy)
		s.giveBack()

		s.a.powerOff() // it could take over now
		s.b.powerOff()
		s.b.boot()
		if time.Sleep(8 * time.Second); s.b.answersSIP() {
			s.t.Fatal("after the rejoin the voter serves without an answer")
		}
		s.a.boot()
		s.await("both serve", s.healthy)
	})
}

//test:long
func TestRecoverLeadsFromALostQuorumBackToThreeNodes(t *testing.T) {
	simulate(t, "quorum lost", setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
		n1, n2, n3 := c.all[0], c.all[1], c.all[2]
		n1.addWithMailbox(api.MailboxChange{PIN: "4711"})
		time.Sleep(5 * time.Second)
		n2.powerOff()
		n3.powerOff()
		time.Sleep(recordedAfter)
		c.recoverBy(n1, api.RecoverAlone, "n2 n3")
		if time.Sleep(time.Second); !n1.answersSIP() {
			c.t.Fatal("n1 does not serve alone")
		}
		c.awaitRecovery(n1, api.RecoverByStart, "")

		_ = n1.askFront(c.t.Context(), rpc.Leave, nil) // nobody can take anything over
		time.Sleep(pace)
		n1.powerOff()
		c.recoverStopped(n1, api.RecoverFromLog, "n2 n3")
		c.recoverStopped(n1, api.RecoverByStart, "")
		n1.boot()
		time.Sleep(recordedAfter)
		n1.advises("unserved:s3", "'bellwether recover'", "start")
		c.adviceHolds(n1)
		p, err := n1.admin.Plan(c.t.Context(), api.PlanRequest{Kind: api.Recover})
		if err != nil || p.Effects.Exposed == 0 {
			c.t.Fatalf("got %+v, %v; want the risk of standbys that have restarted", p, err)
		}
		c.recoverBy(n1, api.RecoverByFailover, strings.Join(p.Recovery.Off, " ")) // n1 may be the standby of v2 too
		c.adviceHolds(n1)
		c.awaitRegistrations()
		c.adviceHolds(n1)

		rejoined := time.Now()
		for _, n := range []*node{n2, n3} {
			c.recoverStopped(n, api.RecoverByRejoin, "")
			n.boot()
		}
		time.Sleep(3 * time.Second)
		st, err := n1.status()
		causes := api.RootCauses(st.Alarms)
		if i := slices.IndexFunc(causes, func(r api.RootCause) bool { return r.Key == "recovery:n3" }); i < 0 || causes[i].Since.Before(rejoined.Add(-time.Second)) {
			c.t.Errorf("got %+v, %v; want the recovery of n3 since %v", causes, err, rejoined)
		}
		c.giveBack()
		c.awaitRecovery(n2, api.RecoverNothing, "")
		time.Sleep(recordedAfter)
		c.wantOnlyAlarms("registrations_lost")
		c.incidents("quorum was lost")

		n3.powerOff()
		c.recoverStopped(n3, api.RecoverByStart, "")
		c.await("n3 is replaced", func() error { return n1.carryOut(api.NodeReplace, "n3") })
		c.recoverStopped(n3, api.RecoverByJoin, "")
	})
}

//test:long
func TestRecoverForcesAllGroupsOfALostNodeBesideAWitness(t *testing.T) {
	withWitness(t, "recover", func(c *cluster, witness *node) {
		for _, n := range c.all {
			n.powerOff()
		}
		c.all[1].boot()
		c.awaitRecovery(c.all[1], api.RecoverByStart, "")
		witness.boot()
		c.recoverBy(witness, api.RecoverByFailover, "n1")
		c.awaitRecovery(c.all[1], api.RecoverUnconfirmed, "")
		c.awaitRegistrations()
	})
}

// Their groups resume with empty stores, and fetch what the standbys have.
//
//test:long
func TestNodesThatRejoinBeforeAForcedFailoverHaveLostNoWrites(t *testing.T) {
	simulate(t, "early rejoin", setup{number(t, "SIM_SEED", 1), 3, methods[0]}, func(c *cluster) {
		time.Sleep(2 * time.Second) // the standbys note how far the active workers have synced
		c.all[0].holdSupervisor(time.Minute)
		c.all[0].kill(worker) // with standbys in sync, a race decides who serves first
		time.Sleep(3 * time.Second)
		for _, n := range c.all {
			n.powerOff()
		}
		c.recoverStopped(c.all[0], api.RecoverFromLog, "n2 n3")
		c.all[0].holdSupervisor(0)
		c.all[0].boot()
		time.Sleep(recordedAfter)
		for _, n := range c.all[1:] {
			c.recoverStopped(n, api.RecoverByRejoin, "")
			n.boot()
		}
		c.giveBack()
		time.Sleep(2 * time.Second)
		c.wantOnlyAlarms("registrations_lost") // of the groups whose two copies are set aside
	})
}
