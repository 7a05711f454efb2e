package frontproc

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/failover"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/ha/lease"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// holder is a worker process of a test that renews its lease.
type holder struct {
	*worker
	node     string
	instance uint64
	stop     func()

	mu    sync.Mutex
	last  rpc.RenewReply
	asked int
	since time.Time        // when it asked for the last lease that it got
	heard map[string]int64 // what it says of its partners
}

// hold lets a worker process of a node say hello, follow the state, and renew
// its lease every 50 ms until it is stopped.
func hold(w *worker, node string, pid int, instance uint64) *holder {
	h := &holder{worker: w, node: node, instance: instance}
	w.tell(rpc.Hello, rpc.HelloMsg{Node: node, Version: "v1", PID: pid, Instance: instance})
	w.tell(rpc.Follow, rpc.FollowMsg{Feed: 1})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	h.stop = sync.OnceFunc(func() { cancel(); <-done })
	w.t.Cleanup(h.stop)
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			h.mu.Lock()
			m := rpc.RenewMsg{Node: node, Instance: instance, Heard: h.heard}
			h.mu.Unlock()
			sent := time.Now()
			b, err := w.c.Call(ctx, rpc.Renew, rpc.Encode(m))
			var r rpc.RenewReply
			if err == nil {
				err = rpc.Decode(b, &r)
			}
			if err == nil {
				h.mu.Lock()
				h.last = r
				h.asked++
				if r.Granted {
					h.since = sent
				}
				h.mu.Unlock()
			}
			select {
			case <-ctx.Done():
			case <-time.After(50 * time.Millisecond):
			}
		}
	}()
	return h
}

func (h *holder) granted() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.last.Granted && h.last.ValidMS == lease.Length.Milliseconds()
}

// takes has the process say that it serves a group, of 5 users and 2 calls, as soon
// as that was given to its worker.
func (h *holder) takes(id uint32, worker string) {
	stop := make(chan struct{})
	h.t.Cleanup(func() { close(stop) })
	go func() {
		for h.group(id).Serving != worker {
			select {
			case <-stop:
				return
			case <-time.After(time.Millisecond):
			}
		}
		h.tell(rpc.Groups, rpc.GroupsMsg{Groups: []uint32{1, 2}, Found: map[uint32]rpc.Held{id: {Users: 5, Calls: 2}}})
	}()
}

func (h *holder) group(id uint32) state.Group {
	g, _ := h.state().Group(id)
	return g
}

// pairOfTwo is a cluster whose S-CSCFs s1 on n1 and s2 on n2 back each other up,
// in sync.
func pairOfTwo(t *testing.T) (n *node, one, two *holder) {
	t.Helper()
	n = start(t, Options{})
	n.local().propose(state.Command{PutNode: &state.Node{Name: "n2", Service: n.host(2)}})
	one, two = pairOn(n, "n2")
	return n, one, two
}

// pairOn is s1 on the node that leads and s2 on another one.
func pairOn(n *node, other string) (one, two *holder) {
	t := n.t
	t.Helper()
	one = hold(n.local(), n.cfg.Node.Name, 11, 111)
	two = hold(n.over(n.remote(other, 9)), other, 22, 222)
	for i, h := range []*holder{one, two} {
		if r := h.propose(state.Command{PutWorker: &state.Worker{ID: fmt.Sprint("s", i+1), Kind: state.SCSCF, Node: h.node}}); r.Group != uint32(i+1) {
			t.Fatalf("%+v", r)
		}
		h.tell(rpc.Groups, rpc.GroupsMsg{Groups: []uint32{uint32(i + 1)}})
	}
	eventually.True(t, within, "the two are a pair, and hold leases", func() bool {
		return one.group(1).Standby() == "s2" && one.group(2).Standby() == "s1" && one.granted() && two.granted()
	}, func() any { return one.group(1) })
	for i, standby := range []string{"s2", "s1"} {
		id := uint32(i + 1)
		var r state.Result
		eventually.True(t, within, standby+" is in sync", func() bool {
			r = one.propose(state.Command{SetSynced: &state.SetSynced{Group: id, Epoch: one.group(id).Epoch, Standby: standby, Synced: true}})
			return r.Err == nil
		}, func() any { return r.Err })
	}
	return one, two
}

func TestTheSyncedStandbyTakesOverWhenASupervisorSeesAnEnd(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n, one, two := pairOfTwo(t)
		one.stop()
		supervisor := n.local()
		exit := rpc.ChildExitMsg{Child: "worker", Reason: "signal SIGKILL", At: time.Now(), PID: 11}
		began := time.Now()
		supervisor.call(rpc.ChildExit, rpc.Encode(exit), nil)
		eventually.True(t, within, "s2 serves the group of s1", func() bool { return two.group(1).Serving == "s2" && two.group(1).Epoch == 2 }, func() any { return two.group(1) })
		if took := time.Since(began); soak.Exceeds(took, lease.Length/2) {
			t.Errorf("it took %v: as long as a lease", took)
		}
		if g := two.group(2); g.Serving != "s2" || g.Epoch != 1 {
			t.Errorf("its own group: %+v", g)
		}
		again := hold(n.local(), "n1", 12, 112)
		eventually.True(t, within, "the process that was started again holds a lease", again.granted, func() any { return again.last })
		if again.last.Index < 1 || again.group(1).Epoch > 2 {
			t.Errorf("%+v, %+v", again.last, again.group(1))
		}
	})
}

func TestASilentProcessIsTakenOverFromWhenItsLeaseIsOver(t *testing.T) {
	simulate(t, func(t *testing.T) {
		_, one, two := pairOfTwo(t)
		one.stop()
		began := one.since
		eventually.True(t, within, "s2 serves the group of s1", func() bool { return two.group(1).Serving == "s2" }, func() any { return two.group(1) })
		if took := time.Since(began); took < lease.Length-100*time.Millisecond {
			t.Errorf("its lease was waited out for only %v", took)
		}
	})
}

// That a partner's word is some time old does not say that it has heard nothing since.
func TestAPartnerHearsAProcessUntilItSaysOtherwise(t *testing.T) {
	simulate(t, func(t *testing.T) {
		_, one, two := pairOfTwo(t)
		two.mu.Lock()
		two.heard = map[string]int64{"n1": failover.HeardWithin.Milliseconds()}
		two.mu.Unlock()
		one.stop()
		began := one.since
		eventually.True(t, within, "s2 serves the group of s1", func() bool { return two.group(1).Serving == "s2" }, func() any { return two.group(1) })
		if took := time.Since(began); took < failover.HeardFor-failover.AliveWithin {
			t.Errorf("it was waited for only %v", took)
		}
	})
}

func TestNobodyIsPromotedWithoutBeingInSync(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n, one, two := pairOfTwo(t)
		one.propose(state.Command{SetSynced: &state.SetSynced{Group: 1, Epoch: 1, Standby: "s2"}})
		one.stop()
		n.local().call(rpc.ChildExit, rpc.Encode(rpc.ChildExitMsg{Child: "worker", PID: 11, At: time.Now()}), nil)
		again := hold(n.local(), "n1", 12, 112)
		eventually.True(t, within, "it serves on", again.granted, func() any { return again.last })
		// A leader that has seen the node down lets s1 resume in the next epoch.
		st, epoch := two.state(), uint64(1)
		for e := range st.Audit() {
			if e.Group == 1 && e.Reason == state.Resume {
				epoch = 2
			}
		}
		if g, _ := st.Group(1); g.Serving != "s1" || g.Epoch != epoch {
			t.Errorf("%+v", g)
		}
	})
}

// One process of a node holds the lease; who asks for another one's gets nothing.
func TestALeaseIsForOneProcess(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n, one, _ := pairOfTwo(t)
		second := n.local()
		second.tell(rpc.Hello, rpc.HelloMsg{Node: "n1", Version: "v1", PID: 12, Instance: 112})
		second.ends("of a second process while the first is linked")
		if !one.granted() {
			t.Error("the first process has lost its lease")
		}
		for _, m := range []rpc.RenewMsg{{Node: "n2", Instance: 222}, {Node: "n1", Instance: 9}} {
			if _, err := one.c.Call(t.Context(), rpc.Renew, rpc.Encode(m)); err == nil {
				t.Errorf("%+v is answered to another one", m)
			}
		}
	})
}

func TestTheGroupOfADrainedWorkerIsSwitched(t *testing.T) {
	simulate(t, func(t *testing.T) {
		_, one, two := pairOfTwo(t)
		asked := make(chan rpc.YieldMsg, 4)
		one.answers(func(_ context.Context, method string, payload []byte) ([]byte, error) {
			var m rpc.YieldMsg
			if method != rpc.Yield || rpc.Decode(payload, &m) != nil {
				return nil, nil
			}
			asked <- m
			return rpc.Encode(rpc.YieldReply{}), nil
		})
		one.propose(state.Command{SetMode: &state.SetMode{Worker: "s1", Mode: state.Drained, By: "root"}})
		select {
		case m := <-asked:
			if m.Group != 1 || m.Epoch != 1 {
				t.Errorf("asked to yield %+v", m)
			}
		case <-time.After(within):
			t.Fatal("it is not asked to yield")
		}
		eventually.True(t, within, "s2 serves the group of s1", func() bool { return two.group(1).Serving == "s2" }, func() any { return two.group(1) })
		for e := range two.state().Audit() {
			if e.What == "takeover" && (e.Reason != state.Planned || e.Target != "s1") {
				t.Errorf("the log says %+v", e)
			}
		}
	})
}

// The new server of a group that was moved may end before its disk has anything,
// and before it has said that it serves: the one before it, which has everything,
// serves again, and not the next process of the new server, which lacks it.
func TestAGroupThatWasMovedGoesBackWhenItsNewServerEnds(t *testing.T) {
	for _, said := range []bool{true, false} {
		t.Run(fmt.Sprintf("it said that it serves: %v", said), func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				n, one, two := pairOfTwo(t)
				one.answers(func(context.Context, string, []byte) ([]byte, error) {
					return rpc.Encode(rpc.YieldReply{Process: one.instance}), nil
				})
				moved := make(chan api.PlanResult, 1)
				go func() {
					r, _ := n.carryOut(t.Context(), api.PlanRequest{Kind: api.WorkerFailover, Target: "s1"})
					moved <- r
				}()
				eventually.True(t, within, "s2 serves the group of s1", func() bool { return one.group(1).Serving == "s2" }, func() any { return one.group(1) })
				if said {
					two.tell(rpc.Groups, rpc.GroupsMsg{Groups: []uint32{1, 2}})
					if r := <-moved; r.Result != api.Done {
						t.Fatalf("%+v", r)
					}
				}
				two.stop()
				two.c.Close()
				hold(n.over(n.remote("n2", 2)), "n2", 23, 223) // it was started again
				eventually.True(t, within, "s1 serves its group again", func() bool { return one.group(1).Serving == "s1" }, func() any { return one.group(1) })
				if !said {
					if r := <-moved; r.Result == api.Done {
						t.Errorf("it is said to be done: %+v", r)
					}
				}
			})
		})
	}
}

func TestANodeThatStopsHandsItsGroupsOverFirst(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n, one, two := pairOfTwo(t)
		one.answers(func(_ context.Context, method string, payload []byte) ([]byte, error) {
			return rpc.Encode(rpc.YieldReply{Process: one.instance}), nil
		})
		two.takes(1, "s2")
		began := time.Now()
		n.local().call(rpc.Leave, nil, nil)
		if g := two.group(1); g.Serving != "s2" || g.Epoch != 2 || g.Synced { // nobody is to wait for it
			t.Errorf("when it may stop its group is %+v", g)
		}
		if took := time.Since(began); soak.Exceeds(took, lease.Length) {
			t.Errorf("it took %v", took)
		}
		if g := two.group(2); g.Serving != "s2" || g.Epoch != 1 {
			t.Errorf("the other one's: %+v", g)
		}
		if _, err := two.c.Call(t.Context(), rpc.Leave, nil); err == nil {
			t.Error("another node may have this one stop")
		}
	})
}

// carryOut has an operator's plan made and carried out.
func (n *node) carryOut(ctx context.Context, r api.PlanRequest) (api.PlanResult, error) {
	p, err := n.admin.Plan(ctx, r)
	if err != nil {
		return api.PlanResult{}, err
	}
	return n.admin.RunPlan(ctx, api.PlanRun{Request: r, Basis: p.Basis}, nil)
}

// TestForceMakesNoTwoServers forces a takeover from a process that does not let
// go: as long as it may serve nobody else does.
func TestForceMakesNoTwoServers(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n, one, two := pairOfTwo(t)
		one.propose(state.Command{SetSynced: &state.SetSynced{Group: 1, Epoch: 1, Standby: "s2"}}) // so nobody takes over without force
		one.answers(never)
		force := api.PlanRequest{Kind: api.WorkerFailover, Target: "s1", Force: true}
		res, err := n.carryOut(t.Context(), force)
		if err != nil || res.Result != api.RolledBack || !strings.Contains(res.Error, "still holds its lease") {
			t.Errorf("from a process that renews its lease: %+v, %v", res, err)
		}
		if g := two.group(1); g.Serving != "s1" || g.Epoch != 1 {
			t.Errorf("there may be two servers: %+v", g)
		}
		one.stop()
		began := one.since
		two.takes(1, "s2")
		if res, err = n.carryOut(t.Context(), force); err != nil || res.Result != api.Done {
			t.Errorf("from a process that is silent: %+v, %v", res, err)
		}
		if took := time.Since(began); took < lease.Length-100*time.Millisecond {
			t.Errorf("its lease was waited out for only %v", took)
		}
		eventually.True(t, within, "s2 serves the group of s1", func() bool { return two.group(1).Serving == "s2" }, func() any { return two.group(1) })
	})
}

// TestAPlanGoesOnWithoutWhoAskedForIt, who pressed Ctrl+C in the middle of it.
func TestAPlanGoesOnWithoutWhoAskedForIt(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n, one, two := pairOfTwo(t)
		ctx, interrupt := context.WithCancel(t.Context())
		gone := make(chan struct{})
		one.answers(func(yield context.Context, method string, _ []byte) ([]byte, error) {
			if method != rpc.Yield {
				return nil, nil
			}
			interrupt()
			<-gone
			select {
			case <-yield.Done():
				return nil, yield.Err()
			case <-time.After(100 * time.Millisecond): // for the interruption to arrive
				return rpc.Encode(rpc.YieldReply{}), nil
			}
		})
		if res, err := n.carryOut(ctx, api.PlanRequest{Kind: api.WorkerFailover, Target: "s1"}); err == nil {
			t.Fatalf("it was not interrupted: %+v", res)
		}
		close(gone)
		eventually.True(t, within, "s2 serves the group of s1", func() bool { return two.group(1).Serving == "s2" }, func() any { return two.group(1) })
		last := func() (e state.AuditEntry) {
			for e = range two.state().Audit() {
			}
			return e
		}
		two.tell(rpc.Groups, rpc.GroupsMsg{Groups: []uint32{1, 2}})
		eventually.True(t, within, "the audit log says what came of it", func() bool { return last().What == api.WorkerFailover && last().Result == string(api.Done) }, func() any { return last() })
	})
}
