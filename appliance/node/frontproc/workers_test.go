package frontproc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/appliance/config"
	"bellwether/controller/api"
	"bellwether/controller/front"
	"bellwether/controller/link"
	"bellwether/controller/rpc"
	"bellwether/controller/state"
)

func TestWhatAWorkerProcessSays(t *testing.T) {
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
	eventually(t, "the load of the I-CSCF is told on", func() bool {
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
}

func TestTheEventRouterOfAWorkerProcessIsShown(t *testing.T) {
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
	res, err := http.Get(fmt.Sprintf("http://%s/metrics", n.cfg.Metrics.Listen))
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
}

func TestLoadOfWhatIsNotAttachedDoesNotCount(t *testing.T) {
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
}

// TestNonsenseEndsTheLink, and harms no other.
func TestNonsenseEndsTheLink(t *testing.T) {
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
		t.Run(tt.name, func(t *testing.T) {
			w := tt.link()
			tt.say(w)
			w.ends(tt.name)
		})
	}
	if good.c.Err() != nil {
		t.Errorf("the good link ended: %v", good.c.Err())
	}
	n.status("three workers are connected", func(st api.Status) bool { return connected(st) == 3 })
}

func TestCallsOfAWorkerProcess(t *testing.T) {
	n := start(t, Options{})
	w, groups := n.serving()
	t.Run("a refused command is a result", func(t *testing.T) {
		r := w.propose(state.Command{PutWorker: &state.Worker{ID: "p1", Kind: state.SCSCF, Node: "n1"}})
		if !errors.Is(r.Check(), &state.Error{Code: state.Conflict}) {
			t.Errorf("result %+v", r)
		}
	})
	t.Run("so is an invalid one", func(t *testing.T) {
		r := w.propose(state.Command{PutWorker: &state.Worker{ID: "", Kind: "odd"}})
		if !errors.Is(r.Check(), &state.Error{Code: state.Invalid}) {
			t.Errorf("result %+v", r)
		}
	})
	t.Run("reservations", func(t *testing.T) {
		var r rpc.ReserveReply
		w.call(rpc.Reserve, rpc.Encode(rpc.ReserveMsg{Kind: "s-cscf", User: "u@ims.test"}), &r)
		if r.Group != groups[state.SCSCF] || r.Err != nil {
			t.Errorf("reserved %+v", r)
		}
	})
	t.Run("a refused reservation is a result", func(t *testing.T) {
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
		t.Run(tt.name, func(t *testing.T) {
			if _, err := w.c.Call(t.Context(), tt.method, []byte{0xff}); err == nil || !strings.Contains(err.Error(), tt.says) {
				t.Errorf("answered %v", err)
			}
		})
	}
}

func TestOnlyTheOwnSupervisorReportsProcesses(t *testing.T) {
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
}

func TestTheStateIsFed(t *testing.T) {
	n := start(t, Options{})
	w, _ := n.serving()
	set := func(v string) uint64 {
		return w.propose(state.Command{Set: &state.Set{Name: "k", Value: v}}).Index
	}
	reaches := func(index uint64) {
		t.Helper()
		eventually(t, "the copy is up to date", func() bool { return w.state().Index() >= index }, func() any { return w.state() })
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
}

// taker is a worker process that takes parts of a snapshot when it is told to.
type taker struct {
	parts chan uint64 // index of each update that came
	take  chan bool   // true: taken
}

func (tk *taker) SIP(*link.Conn, *link.SIP) {}
func (tk *taker) Notify(_ *link.Conn, _ string, payload []byte) {
	var m rpc.UpdateMsg
	if rpc.Decode(payload, &m) == nil {
		tk.parts <- m.Update.Index
	}
}
func (tk *taker) Call(*link.Conn, string, []byte) ([]byte, error) {
	if <-tk.take {
		return nil, nil
	}
	return nil, errors.New("not taken")
}

// TestASnapshotLargerThanTheLink waits for each part to be taken, and does not
// go on after half of one.
func TestASnapshotLargerThanTheLink(t *testing.T) {
	beginAhead := func(t *testing.T, ahead int) (*feed, *taker) {
		near, far := net.Pipe()
		tk := &taker{parts: make(chan uint64, 9), take: make(chan bool)}
		front, w := link.New(near, &taker{}, link.Options{}), link.New(far, tk, link.Options{})
		done := make(chan struct{}, 2)
		for _, c := range []*link.Conn{front, w} {
			go func() { c.Run(); done <- struct{}{} }()
		}
		t.Cleanup(func() {
			front.Close()
			<-done
			<-done
		})
		return newFeed(front, 1, ahead), tk
	}
	begin := func(t *testing.T) (*feed, *taker) { return beginAhead(t, 0) }
	part := func(i uint64) state.Update {
		return state.Update{Index: i, Snapshot: true, More: i < 3, Data: make([]byte, 1<<20)}
	}
	send := func(f *feed, u state.Update) chan error {
		sent := make(chan error, 1)
		go func() { sent <- f.send(context.Background(), u) }()
		return sent
	}
	t.Run("each part waits for the one before", func(t *testing.T) {
		f, tk := begin(t)
		for i := uint64(1); i <= 3; i++ {
			sent := send(f, part(i))
			if got := <-tk.parts; got != i {
				t.Fatalf("part %d came, want %d", got, i)
			}
			select {
			case err := <-sent:
				t.Fatalf("part %d counts as taken: %v", i, err)
			default:
			}
			tk.take <- true
			if err := <-sent; err != nil {
				t.Fatal(err)
			}
		}
		if err := f.send(t.Context(), state.Update{Index: 4}); err != nil { // a batch does not wait
			t.Error(err)
		}
	})
	t.Run("the next one may be under way, and not the one after that", func(t *testing.T) {
		f, tk := beginAhead(t, 1)
		if err := f.send(t.Context(), part(1)); err != nil {
			t.Fatal(err)
		}
		sent := send(f, part(2))
		<-tk.parts
		<-tk.parts
		select {
		case err := <-sent:
			t.Fatalf("part 2 did not wait for part 1: %v", err)
		default:
		}
		tk.take <- true
		if err := <-sent; err != nil {
			t.Fatal(err)
		}
		sent = send(f, part(3)) // the last one waits for all
		tk.take <- true
		tk.take <- true
		if err := <-sent; err != nil {
			t.Fatal(err)
		}
	})
	t.Run("half a snapshot ends the link", func(t *testing.T) {
		f, tk := begin(t)
		sent := send(f, part(1))
		tk.take <- false
		if err := <-sent; err == nil {
			t.Error("a part that was not taken is no error")
		}
		<-f.conn.Done()
	})
	t.Run("a whole one that was not confirmed does not", func(t *testing.T) {
		f, tk := begin(t)
		sent := send(f, part(3))
		tk.take <- false
		if err := <-sent; err == nil {
			t.Error("a part that was not taken is no error")
		}
		sent = send(f, part(3))
		tk.take <- true
		if err := <-sent; err != nil {
			t.Error(err)
		}
	})
	t.Run("nor does a feed that was ended in the middle", func(t *testing.T) {
		f, tk := begin(t)
		ctx, cancel := context.WithCancel(t.Context())
		sent := make(chan error, 1)
		go func() { sent <- f.send(ctx, part(1)) }()
		<-tk.parts
		cancel()
		if err := <-sent; !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		tk.take <- true
		if f.conn.Err() != nil || f.send(t.Context(), state.Update{Index: 4}) != nil {
			t.Error("the link is gone")
		}
	})
}

// rarely is a listener whose first Accept fails as it does without file
// descriptors.
type rarely struct {
	net.Listener
	failed bool
}

func (r *rarely) Accept() (net.Conn, error) {
	if !r.failed {
		r.failed = true
		return nil, &net.OpError{Op: "accept", Err: syscall.EMFILE}
	}
	return r.Listener.Accept()
}

// nobody is a cluster without anybody.
type nobody struct{}

func (nobody) State() *state.State { return state.New() }
func (nobody) Reserve(context.Context, state.Kind, string) (state.GroupID, error) {
	return 0, errors.New("nobody")
}

func TestAcceptingGoesOnAfterAnError(t *testing.T) {
	f, err := front.New(front.Config{Node: "n1"}, nobody{})
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	p := &Process{cfg: &config.Config{}, log: slog.New(slog.DiscardHandler), front: f, addresses: &addresses{}}
	w := &workers{p: p, conns: map[*link.Conn]*peer{}}
	l, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); w.accept(ctx, &rarely{Listener: l}, "n1") }()
	nc, err := net.Dial("unix", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer nc.Close()
	nc.SetReadDeadline(time.Now().Add(within))
	if _, err := nc.Read(make([]byte, 1)); err != nil { // the hello of the link
		t.Errorf("nobody serves the link: %v", err)
	}
	cancel()
	<-done
}

func TestANodeThatIsThereTwice(t *testing.T) {
	now := time.Now()
	hello := func(pid int, front bool) *rpc.HelloMsg { return &rpc.HelloMsg{PID: pid, Front: front} }
	old, young := now.Add(-time.Minute), now.Add(-time.Second)
	for _, tt := range []struct {
		name  string
		peers []peer
		want  string
	}{
		{"one process of each node", []peer{{node: "n1", since: old, hello: hello(1, false)}, {node: "n2", since: old, hello: hello(2, false)}}, ""},
		{"a process and its front", []peer{{node: "n1", since: old, hello: hello(1, false)}, {node: "n1", since: old, hello: hello(2, true)}}, ""},
		{"a process and a supervisor's report", []peer{{node: "n1", since: old, hello: hello(1, false)}, {node: "n1", since: old}}, ""},
		{"a process that was restarted just now", []peer{{node: "n1", since: old, hello: hello(1, false)}, {node: "n1", since: young, hello: hello(2, false)}}, ""},
		{"two links of one process", []peer{{node: "n1", since: old, hello: hello(1, false)}, {node: "n1", since: old, hello: hello(1, false)}}, ""},
		{"two processes for long", []peer{{node: "n1", since: old, hello: hello(1, false)}, {node: "n1", since: old, hello: hello(2, false)}}, "n1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := &workers{conns: map[*link.Conn]*peer{}}
			for i := range tt.peers {
				w.conns[new(link.Conn)] = &tt.peers[i]
			}
			if got := strings.Join(w.doubled(now), " "); got != tt.want {
				t.Errorf("doubled are %q, want %q", got, tt.want)
			}
		})
	}
}

// TestASecondWorkerProcessOfANodeWaits: the first one keeps its groups while it
// is linked, and whoever looks after the cluster hears of it.
func TestASecondWorkerProcessOfANodeWaits(t *testing.T) {
	w := &workers{conns: map[*link.Conn]*peer{}}
	come := func(instance uint64, at time.Time) (*link.Conn, bool) {
		c, pr := new(link.Conn), &peer{node: "n1", since: at}
		w.conns[c] = pr
		ok := w.welcome(pr, &rpc.HelloMsg{Node: "n1", PID: int(instance), Instance: instance}, at)
		if !ok {
			delete(w.conns, c)
		}
		return c, ok
	}
	now := time.Now()
	first, ok := come(1, now)
	if _, again := come(1, now); !ok || !again {
		t.Error("a process is refused that is the only one")
	}
	for range 7 {
		now = now.Add(time.Second)
		if _, ok := come(2, now); ok {
			t.Error("a second process is taken while the first is linked")
		}
	}
	if got := strings.Join(w.doubled(now), " "); got != "n1" {
		t.Errorf("doubled are %q", got)
	}
	for c := range w.conns {
		if c != first {
			delete(w.conns, c)
		}
	}
	delete(w.conns, first)
	if _, ok := come(2, now); !ok {
		t.Error("the second process is refused after the first is gone")
	}
	if got := w.doubled(now.Add(2 * doubledAfter)); len(got) != 0 {
		t.Errorf("doubled are %q for ever", got)
	}
}

// A worker process has two links: what must not wait behind SIP goes by the
// second one, in both directions, and the process counts once.
func TestAProcessWithAControlLink(t *testing.T) {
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
	eventually(t, "the state comes by the control link", func() bool { return control.state().Index() > 0 }, func() any { return control.broken })
	eventually(t, "each link brings what is its own", func() bool {
		two.mu.Lock()
		defer two.mu.Unlock()
		control.mu.Lock()
		defer control.mu.Unlock()
		return len(two.loads) > 1 && len(control.loads) == 0 && two.pairs == 0 && control.pairs == 1
	}, func() any { return fmt.Sprint(len(two.loads), len(control.loads), two.pairs, control.pairs) })
}
