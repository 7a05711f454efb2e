package hub

import (
	"context"
	"log/slog"
	"net"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"bellwether/controller/front"
	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/packaging/soak"
)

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
func (nobody) Place(_ context.Context, aors []string) []state.Placement {
	return make([]state.Placement, len(aors))
}

func TestAcceptingGoesOnAfterAnError(t *testing.T) {
	f, err := front.New(front.Config{Node: "n1"}, nobody{})
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	w := New(Config{Log: slog.New(slog.DiscardHandler), Front: f})
	l, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); w.Accept(ctx, &rarely{Listener: l}, "n1") }()
	nc, err := net.Dial("unix", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = nc.Close() }()
	if err := nc.SetReadDeadline(time.Now().Add(soak.HangTimeout)); err != nil {
		t.Fatal(err)
	}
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
			w := New(Config{})
			for i := range tt.peers {
				w.conns[new(link.Conn)] = &tt.peers[i]
			}
			if got := strings.Join(w.Doubled(now), " "); got != tt.want {
				t.Errorf("doubled are %q, want %q", got, tt.want)
			}
		})
	}
}

// TestASecondWorkerProcessOfANodeWaits: the first one keeps its groups while it
// is linked, and whoever looks after the cluster hears of it.
func TestASecondWorkerProcessOfANodeWaits(t *testing.T) {
	w := New(Config{})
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
	if got := strings.Join(w.Doubled(now), " "); got != "n1" {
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
	if got := w.Doubled(now.Add(2 * doubledAfter)); len(got) != 0 {
		t.Errorf("doubled are %q for ever", got)
	}
}
