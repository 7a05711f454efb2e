//go:build integration || soak

package acceptance

import (
	"fmt"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// synced waits until every worker that keeps users has a standby that holds
// everything, as a node sees it.
func synced(t testing.TB, n *localcluster.Node) {
	t.Helper()
	eventually.Empty(t, soak.Timeout(20*time.Second), func() string { return allSynced(t, n) })
}

// allSynced says which standby is not in sync, "" if each is.
func allSynced(t testing.TB, n *localcluster.Node) string {
	all, err := n.Admin.Workers(within(t, 2*time.Second))
	if err != nil {
		return err.Error()
	}
	for _, w := range all {
		if !w.Synced || w.Standby == "" {
			return fmt.Sprintf("the standby %q of %s is not in sync", w.Standby, w.ID)
		}
	}
	return ""
}

// servedBy waits until the groups of some workers are served as is wanted, home to
// server, and returns how long it took.
func servedBy(t testing.TB, n *localcluster.Node, want map[string]string) time.Duration {
	t.Helper()
	began := time.Now()
	eventually.Empty(t, soak.Timeout(10*time.Second), func() string {
		all, err := n.Admin.Workers(within(t, 2*time.Second))
		if err != nil {
			return err.Error()
		}
		for _, w := range all {
			if s, ok := want[w.ID]; ok && (w.Serving != s || !w.Connected) {
				return fmt.Sprintf("the group of %s is served by %q, not by %q", w.ID, w.Serving, s)
			}
		}
		return ""
	})
	return time.Since(began)
}

// reachAll calls every user once, from the phone of the one before, each call
// within a time.
func reachAll(t testing.TB, phones []*phone.Phone, users []string, limit time.Duration) {
	t.Helper()
	var wg sync.WaitGroup
	for i, p := range phones {
		wg.Go(func() {
			began := time.Now()
			to := users[(i+1)%len(users)]
			r, err := p.Call(within(t, limit+2*time.Second), "sip:"+to+"@"+domain, phone.CallOptions{Hold: 100 * time.Millisecond})
			if err != nil || r.Status != 200 {
				t.Errorf("call to %s: %+v, %v", to, r, err)
			} else if took := time.Since(began); soak.Exceeds(took, limit) {
				t.Errorf("call to %s took %v", to, took)
			}
		})
	}
	wg.Wait()
}

// TestAWorkerProcessIsTakenOver kills the worker process of a node: the partner
// serves its users, and when the process is back it stands by. A call that is held
// through it ends as its phones want, and each call has one record.
func TestAWorkerProcessIsTakenOver(t *testing.T) {
	t.Parallel()
	c := start(t, usual, nil)
	users := subscribe(t, c, "takeover", 12)
	phones := phonesAt(t, users, c.Node("n1"), c.Node("n2"), c.Node("n3"))
	synced(t, c.Node("n3"))
	register(t, phones...)
	held := holding(t, phones[0], users[3], 15*time.Second)
	for i, victim := range []string{"n1", "n2", "n1"} {
		partner := map[string]string{"n1": "2", "n2": "1"}[victim]
		end(t, c.Node(victim), "worker", syscall.SIGKILL)
		took := servedBy(t, c.Node("n3"), map[string]string{"p1": "p" + partner, "s1": "s" + partner, "p2": "p" + partner, "s2": "s" + partner})
		t.Logf("%d: the partner serves after %v", i, took)
		reachAll(t, phones, users, 2500*time.Millisecond)
		synced(t, c.Node("n3"))
	}
	held()
	recorded(t, c, 1+3*len(users))
}

// TestAWorkerProcessStandsStill freezes the worker process of a node for five
// seconds, in which messages gather at it. When it goes on, nothing of what it
// has leaves it: others have served its users in the meantime.
//
//test:soak
func TestAWorkerProcessStandsStill(t *testing.T) {
	t.Parallel()
	c := start(t, usual, nil)
	users := subscribe(t, c, "frozen", 12)
	phones := phonesAt(t, users, c.Node("n1"), c.Node("n2"), c.Node("n3"))
	synced(t, c.Node("n3"))
	register(t, phones...)
	pid := c.Node("n1").Processes("worker")[0]
	thaw := func() { _ = syscall.Kill(pid, syscall.SIGCONT) }
	t.Cleanup(thaw)
	holdSupervisor(t, c.Node("n1"))
	frozen := time.Now()
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	took := servedBy(t, c.Node("n3"), map[string]string{"p1": "p2", "s1": "s2"})
	t.Logf("the partner serves after %v", took)
	if soak.Exceeds(took, 2500*time.Millisecond) {
		t.Errorf("the partner serves after %v", took)
	}
	reachAll(t, phones, users, 2500*time.Millisecond)
	register(t, phones...)
	<-time.After(time.Until(frozen.Add(5 * time.Second)))
	thaw()
	reachAll(t, phones, users, 2500*time.Millisecond)
	synced(t, c.Node("n3"))
	servedBy(t, c.Node("n3"), map[string]string{"p1": "p2", "s1": "s2"})
	if got := c.Node("n1").Processes("worker"); len(got) != 1 || got[0] != pid {
		t.Errorf("the process that stood still was replaced: %v", got)
	}
	reachAll(t, phones, users, 2500*time.Millisecond)
}

// holdSupervisor keeps a node's supervisor from restarting a frozen process, until the test ends.
func holdSupervisor(t *testing.T, n *localcluster.Node) {
	t.Helper()
	pid := n.PID()
	if err := syscall.Kill(pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = syscall.Kill(pid, syscall.SIGCONT) })
}

// TestWorkersGoOnWithoutAMajority freezes two of three front processes: no
// controller can grant anything, and the partners let each other serve on.
//
//test:soak
func TestWorkersGoOnWithoutAMajority(t *testing.T) {
	t.Parallel()
	c := start(t, usual, nil)
	users := subscribe(t, c, "minority", 8)
	phones := phonesAt(t, users, c.Node("n1"))
	e2e.Settle(t, c.Nodes...)
	register(t, phones...)
	whereabouts(t, c.Node("n1"), users) // a follower learns of an assignment after the phone's 200
	// What is behind the address of a frozen front cannot be reached.
	for i := len(users) - 1; i >= 0; i-- {
		u, err := c.Node("n1").Admin.User(within(t, 5*time.Second), "sip:"+users[i]+"@"+domain)
		if err != nil {
			t.Fatal(err)
		}
		if u.PCSCF.Home != "p1" {
			users, phones = slices.Delete(users, i, i+1), slices.Delete(phones, i, i+1)
		}
	}
	var frozen []int
	thaw := func() {
		for _, pid := range frozen {
			_ = syscall.Kill(pid, syscall.SIGCONT)
		}
	}
	t.Cleanup(thaw)
	for _, n := range []string{"n2", "n3"} {
		holdSupervisor(t, c.Node(n))
		frozen = append(frozen, end(t, c.Node(n), "front", syscall.SIGSTOP))
	}
	// The links to the frozen fronts end, and with them the last lease.
	eventually.Empty(t, soak.Timeout(10*time.Second), func() string {
		st, err := c.Node("n1").Admin.Status(within(t, 2*time.Second))
		if err != nil || st.Quorum {
			return fmt.Sprintf("there is a quorum, or %v", err)
		}
		return ""
	})
	<-time.After(2 * time.Second) // longer than any lease
	for range 3 {
		reachAll(t, phones, users, 3*time.Second)
		<-time.After(time.Second)
	}
	thaw()
	ready(t, c)
	synced(t, c.Node("n3"))
	reachAll(t, phones, users, 3*time.Second)
}

// carryOut makes a plan and carries it out, and does so again where nothing came
// of it: on a machine with other work the lead changes, or a standby falls behind.
func carryOut(t testing.TB, n *localcluster.Node, kind, target string) (res api.PlanResult) {
	t.Helper()
	r := api.PlanRequest{Kind: kind, Target: target}
	eventually.Empty(t, soak.Timeout(30*time.Second), func() string {
		if kind != api.NodeResume { // a drained node stands by for nobody
			synced(t, n)
		}
		if res.Result == api.Unknown && tookEffect(t, n, r) {
			return ""
		}
		p, err := n.Admin.Plan(within(t, 10*time.Second), r)
		if err == nil {
			res, err = n.Admin.RunPlan(within(t, 20*time.Second), api.PlanRun{Request: r, Basis: p.Basis}, nil)
		}
		if err != nil || res.Result != api.Done {
			why := fmt.Sprintf("%s %s: %s %s, %v", kind, target, res.Result, res.Error, err)
			t.Log(why)
			return why
		}
		return ""
	})
	return res
}

// tookEffect reports whether a worker's group is where a failover or a giveback was to
// move it. The result of a plan is unknown if the leader changed meanwhile.
func tookEffect(t testing.TB, n *localcluster.Node, r api.PlanRequest) bool {
	w, err := n.Admin.Worker(within(t, 10*time.Second), r.Target)
	if err != nil || w.Serving == "" {
		return false
	}
	return r.Kind == api.WorkerFailover && w.Serving != r.Target || r.Kind == api.WorkerGiveback && w.Serving == r.Target
}

// TestAPlannedSwitchCostsNothing moves every group of a node to its partner and
// back, twice, while phones call each other and register again.
//
//test:soak
func TestAPlannedSwitchCostsNothing(t *testing.T) {
	t.Parallel()
	c := start(t, usual, nil)
	users := subscribe(t, c, "planned", 10)
	phones := phonesAt(t, users, c.Node("n1"), c.Node("n2"), c.Node("n3"))
	e2e.Settle(t, c.Nodes...)
	register(t, phones...)
	stop := make(chan struct{})
	var wg sync.WaitGroup
	end := sync.OnceFunc(func() {
		close(stop)
		wg.Wait()
	})
	defer end() // before the phones close
	for i, p := range phones {
		wg.Go(func() {
			for n := 0; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				if n%4 == 3 {
					if err := p.Register(within(t, 10*time.Second)); err != nil {
						t.Error(err)
					}
					continue
				}
				began := time.Now()
				to := users[(i+1)%len(users)]
				r, err := p.Call(within(t, 10*time.Second), "sip:"+to+"@"+domain, phone.CallOptions{Hold: 300 * time.Millisecond})
				if took := time.Since(began); err != nil || r.Status != 200 || soak.Exceeds(took, 3*time.Second) {
					t.Errorf("call to %s after %v: %+v, %v", to, took, r, err)
				}
			}
		})
	}
	for range 2 {
		for _, kind := range []string{api.WorkerFailover, api.WorkerGiveback} {
			for _, id := range []string{"p1", "s1", "i1"} {
				res := carryOut(t, c.Node("n3"), kind, id)
				t.Logf("%s %s: %.1f ms without a server", kind, id, res.OutageMS)
				want := id
				if kind == api.WorkerFailover {
					want = id[:1] + "2"
				}
				servedBy(t, c.Node("n3"), map[string]string{id: want})
			}
		}
	}
	end()
	reachAll(t, phones, users, 2500*time.Millisecond)
}
