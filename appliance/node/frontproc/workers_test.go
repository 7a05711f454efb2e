package frontproc

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/packaging/eventually"
)

func TestWhatAWorkerProcessSays(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		w, groups := n.serving()
		p := groups[state.PCSCF]
		w.tell(rpc.Load, rpc.LoadMsg{
			CPU: 0.5, Dropped: map[string]uint64{"shed": 3},
			Groups: []rpc.GroupLoad{{Group: p, Load: 4, Messages: 9}, {Group: groups[state.ICSCF], Load: 2}, {Group: 77, Load: 1}},
		})
		st := n.status("the load is known", func(st api.Status) bool { return st.Workers[1].Load == 4 })
		if len(st.Workers) != 3 || len(st.Alarms) != 0 || !st.Quorum {
			t.Errorf("status %+v", st)
		}
		eventually.True(t, within, "the load of the I-CSCF is told on", func() bool {
			w.mu.Lock()
			defer w.mu.Unlock()
			for _, m := range w.loads {
				if len(m.Loads) == 1 && m.Loads[groups[state.ICSCF]] == 2 && m.Leader {
					return true
				}
			}
			return false
		}, func() any { return w.loads })

		// Fewer groups, and then none at all.
		w.tell(rpc.Groups, rpc.GroupsMsg{Groups: []uint32{p}})
		n.status("one worker is connected", func(st api.Status) bool { return connected(st) == 1 })
		w.c.Close()
		st = n.status("no worker is connected", func(st api.Status) bool { return connected(st) == 0 })
		if len(st.Alarms) != 3 || st.Alarms[0].Code != "worker_down:i1" || st.Alarms[0].Severity != "critical" {
			t.Errorf("alarms %+v", st.Alarms)
		}
	})
}

func TestTheEventRouterOfAWorkerProcessIsShown(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		w, _ := n.serving()
		w.tell(rpc.Load, rpc.LoadMsg{
			Executors: 32, Occupancy: 0.25, Queued: 9, Delay: 70 * time.Millisecond, CallerRuns: 2, Shed: map[string]uint64{"invite": 3, "dialog": 0},
		})
		st := n.status("the router is known", func(st api.Status) bool { return st.Nodes[0].Router != nil })
		want := &api.Router{Executors: 32, Occupancy: 0.25, DelayMS: 70, Refused: map[string]uint64{"invite": 3, "dialog": 0}}
		if got := st.Nodes[0].Router; !reflect.DeepEqual(got, want) {
			t.Errorf("the status has %+v, want %+v", got, want)
		}
		res, err := httpGet(t, fmt.Sprintf("http://%s/metrics", n.cfg.Metrics.Listen))
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		body, err := io.ReadAll(res.Body)
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range []string{
			`router_executors{node="n1"} 32`, `router_occupancy_ratio{node="n1"} 0.25`, `router_queued{node="n1"} 9`, `router_delay_seconds{node="n1"} 0.07`,
			`router_caller_runs_total{node="n1"} 2`, `router_refused_total{class="invite",node="n1"} 3`, `router_refused_total{class="dialog",node="n1"} 0`,
		} {
			if !strings.Contains(string(body), "\nbellwether_"+line+"\n") {
				t.Errorf("the metrics do not have %s", line)
			}
		}
	})
}

func TestLoadOfWhatIsNotAttachedDoesNotCount(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		w, groups := n.serving()
		other := n.local()
		other.hello("n1")
		other.tell(rpc.Load, rpc.LoadMsg{Groups: []rpc.GroupLoad{{Group: groups[state.SCSCF], Load: 99, Calls: 99, Begun: 99}}})
		w.tell(rpc.Load, rpc.LoadMsg{Groups: []rpc.GroupLoad{{Group: groups[state.PCSCF], Load: 1}, {Group: groups[state.SCSCF], Calls: 3, Begun: 2}}})
		st := n.status("the load is known", func(st api.Status) bool { return st.Workers[1].Load == 1 })
		if st.Workers[2].Load != 0 || *st.Workers[2].Calls != 3 || st.Calls != 2 {
			t.Errorf("a process reported what it does not serve, and it counts: %+v, %d calls in all", st.Workers[2], st.Calls)
		}
	})
}

// TestNonsenseEndsTheLink, and harms no other.
func TestNonsenseEndsTheLink(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		good, _ := n.serving()
		remote := n.remote("n2", 2)
		for _, tt := range []struct {
			name string
			link func() *worker
			say  func(w *worker)
		}{
			{"groups before hello", n.local, func(w *worker) { w.tell(rpc.Groups, rpc.GroupsMsg{Groups: []uint32{1}}) }},
			{"a hello as another node", n.local, func(w *worker) { w.hello("n2") }},
			{"a hello as another node than the certificate's", func() *worker { return n.over(remote) }, func(w *worker) { w.hello("n1") }},
			{"a hello that is none", n.local, func(w *worker) { _ = w.c.Notify(rpc.Hello, []byte("x")) }},
			{"groups from a front", n.local, func(w *worker) {
				w.tell(rpc.Hello, rpc.HelloMsg{Node: "n1", Front: true})
				w.tell(rpc.Groups, rpc.GroupsMsg{Groups: []uint32{1}})
			}},
			{"groups that are none", n.local, func(w *worker) { w.hello("n1"); _ = w.c.Notify(rpc.Groups, []byte{0xff}) }},
			{"a flow that is none", n.local, func(w *worker) { w.hello("n1"); _ = w.c.Notify(rpc.Bind, []byte{0xff}) }},
			{"a load that is none", n.local, func(w *worker) { w.hello("n1"); _ = w.c.Notify(rpc.Load, []byte{0xff}) }},
			{"a wish to follow that is none", n.local, func(w *worker) { w.hello("n1"); _ = w.c.Notify(rpc.Follow, []byte{0xff}) }},
		} {
			step(t, tt.name, func(t *testing.T) {
				w := tt.link()
				tt.say(w)
				w.ends(tt.name)
			})
		}
		if good.c.Err() != nil {
			t.Errorf("the good link ended: %v", good.c.Err())
		}
		n.status("three workers are connected", func(st api.Status) bool { return connected(st) == 3 })
	})
}

func TestCallsOfAWorkerProcess(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		w, groups := n.serving()
		step(t, "a refused command is a result", func(t *testing.T) {
			r := w.propose(state.Command{PutWorker: &state.Worker{ID: "p1", Kind: state.SCSCF, Node: "n1"}})
			if !errors.Is(r.Check(), &state.Error{Code: state.Conflict}) {
				t.Errorf("result %+v", r)
			}
		})
		step(t, "so is an invalid one", func(t *testing.T) {
			r := w.propose(state.Command{PutWorker: &state.Worker{ID: "", Kind: "odd"}})
			if !errors.Is(r.Check(), &state.Error{Code: state.Invalid}) {
				t.Errorf("result %+v", r)
			}
		})
		step(t, "reservations", func(t *testing.T) {
			var r rpc.ReserveReply
			w.call(rpc.Reserve, rpc.Encode(rpc.ReserveMsg{Kind: "s-cscf", User: "u@ims.test"}), &r)
			if r.Group != groups[state.SCSCF] || r.Err != nil {
				t.Errorf("reserved %+v", r)
			}
		})
		step(t, "a refused reservation is a result", func(t *testing.T) {
			if r := w.propose(state.Command{RemoveWorker: &state.RemoveWorker{ID: "s1"}}); r.Err != nil {
				t.Fatal(r.Err)
			}
			var r rpc.ReserveReply
			w.call(rpc.Reserve, rpc.Encode(rpc.ReserveMsg{Kind: "s-cscf", User: "v@ims.test"}), &r)
			if r.Err == nil || r.Err.Code != state.NoWorker {
				t.Errorf("reserved %+v", r)
			}
		})
		for _, tt := range []struct{ name, method, says string }{
			{"an unknown method", "odd", "unknown method"},
			{"a proposal that is none", rpc.Propose, "decode"},
			{"a reservation that is none", rpc.Reserve, "malformed"},
		} {
			step(t, tt.name, func(t *testing.T) {
				if _, err := w.c.Call(t.Context(), tt.method, []byte{0xff}); err == nil || !strings.Contains(err.Error(), tt.says) {
					t.Errorf("answered %v", err)
				}
			})
		}
	})
}

func TestOnlyTheOwnSupervisorReportsProcesses(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		exit := rpc.Encode(rpc.ChildExitMsg{Child: "worker", Reason: "signal SIGKILL", Restarts: 2, At: time.Now()})
		far := n.over(n.remote("n2", 2))
		if _, err := far.c.Call(t.Context(), rpc.ChildExit, exit); err == nil {
			t.Error("another node's report is taken as one of this node")
		}
		w := n.local()
		w.call(rpc.ChildExit, exit, nil)
		st, err := n.admin.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if len(st.Alarms) != 1 || st.Alarms[0].Code != "child_crashed:worker" || st.Alarms[0].Node != "n1" || !strings.Contains(st.Alarms[0].Text, "SIGKILL") {
			t.Errorf("alarms %+v", st.Alarms)
		}
	})
}

func TestTheStateIsFed(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		w, _ := n.serving()
		set := func(v string) uint64 {
			return w.propose(state.Command{Set: &state.Set{Name: "k", Value: v}}).Index
		}
		reaches := func(index uint64) {
			t.Helper()
			eventually.True(t, within, "the copy is up to date", func() bool { return w.state().Index() >= index }, func() any { return w.state() })
		}
		set("before")
		w.tell(rpc.Follow, rpc.FollowMsg{Feed: 1})
		reaches(set("one"))
		// Feeds that begin while others run: every update has its feed's number,
		// and no feed has a gap.
		for i := range uint64(20) {
			w.tell(rpc.Follow, rpc.FollowMsg{Feed: 2 + i})
			set("more")
		}
		reaches(set("most"))
		w.tell(rpc.Follow, rpc.FollowMsg{})
		w.propose(state.Command{Set: &state.Set{Name: "k", Value: "not told"}})
		// Another call has the same way: what was sent before it is here after it.
		last := w.propose(state.Command{Set: &state.Set{Name: "k", Value: "not told either"}})
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.broken != nil {
			t.Error(w.broken)
		}
		if w.feed != 21 {
			t.Errorf("the last update is of feed %d", w.feed)
		}
		if got := w.mirror.State().Index(); got >= last.Index {
			t.Errorf("the copy is at %d after feeding was ended before %d", got, last.Index)
		}
	})
}

// A worker process has two links: what must not wait behind SIP goes by the
// second one, in both directions, and the process counts once.
func TestAProcessWithAControlLink(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		mesh := n.remote("n2", 2)
		one, two, control := n.local(), n.over(mesh), n.over(mesh)
		one.hello("n1")
		for _, w := range []*worker{two, control} {
			w.tell(rpc.Hello, rpc.HelloMsg{Node: "n2", Version: "v1", PID: 2, Instance: 22, Control: w == control})
		}
		var r rpc.RenewReply
		control.call(rpc.Renew, rpc.Encode(rpc.RenewMsg{Node: "n2", Instance: 22}), &r)
		if !r.Granted {
			t.Error("no lease is granted over the control link")
		}
		one.tell(rpc.Pair, rpc.PairMsg{To: "n2", Data: []byte("record")})
		control.tell(rpc.Follow, rpc.FollowMsg{Feed: 1})
		eventually.True(t, within, "the state comes by the control link", func() bool { return control.state().Index() > 0 }, func() any { return control.broken })
		eventually.True(t, within, "each link brings what is its own", func() bool {
			two.mu.Lock()
			defer two.mu.Unlock()
			control.mu.Lock()
			defer control.mu.Unlock()
			return len(two.loads) > 1 && len(control.loads) == 0 && two.pairs == 0 && control.pairs == 1
		}, func() any { return fmt.Sprint(len(two.loads), len(control.loads), two.pairs, control.pairs) })
	})
}
