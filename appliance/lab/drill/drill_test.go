//go:build integration || soak

package drill

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"bellwether/appliance/lab/crowd"
	"bellwether/appliance/lab/localcluster"
	"bellwether/appliance/lab/localcluster/loopback"
	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/e2e"
	"bellwether/controller/api"
	"bellwether/controller/failover"
	"bellwether/cscf/sipmsg"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

const (
	sipPort = 5060
	within  = time.Minute // for anything that must happen
)

// TestMain is also a drill and its guard.
func TestMain(m *testing.M) {
	run, ok := map[string]func(context.Context) error{
		"drill": func(ctx context.Context) error {
			_, err := Run(ctx, Options{Admin: api.New(os.Args[2]), Port: sipPort, Guarded: os.NewFile(3, "guard"), Say: func(format string, args ...any) {
				fmt.Printf(format+"\n", args...)
			}})
			return err
		},
		"drill-guard": func(ctx context.Context) error { return Guard(ctx, api.New(os.Args[2]), os.Stdin) },
	}[append(os.Args, "")[1]]
	if !ok {
		goleak.VerifyTestMain(e2e.Runner{M: m})
	}
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	if err := run(ctx); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(0)
}

// cluster is a real one, with two pairs of each kind.
func cluster(t *testing.T) *localcluster.Cluster {
	t.Helper()
	host := loopback.Network()
	spec := localcluster.Spec{
		Domain: "drill.test", PortP: sipPort, PortI: 4060, PortS: 6060, PortNode: 7400, PortHTTP: 9090,
		Flood: []string{"per_source: 100000"}, // all phones are one source
	}
	for i, w := range [][]string{{"p1", "i1", "s1"}, {"p2", "i2", "s2"}, nil} {
		spec.Nodes = append(spec.Nodes, localcluster.NodeSpec{Name: fmt.Sprintf("n%d", i+1), Address: host(i + 1), Workers: w})
	}
	c := e2e.Start(t, spec)
	// A busy machine can fail a group over during the start, and a drill would leave it out.
	eventually.NoError(t, failover.HoldDown+within, func() error { return untouched(t.Context(), c.Nodes[0].Admin) })
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	if err := crowd.WaitWhole(ctx, c.Nodes[0].Admin); err != nil {
		t.Fatal(err)
	}
	return c
}

// untouched says what a drill has left of itself.
func untouched(ctx context.Context, admin *api.Client) error {
	workers, err := admin.Workers(ctx)
	if err != nil {
		return err
	}
	for _, w := range workers {
		if w.Serving != w.ID {
			err = errors.Join(err, fmt.Errorf("%s serves the group of %s", w.Serving, w.ID))
		}
	}
	subscribers, serr := admin.Subscribers(ctx, api.SubscriberQuery{})
	for _, s := range subscribers.Subscribers {
		err = errors.Join(err, fmt.Errorf("the subscriber %s is left", s.IMPI))
	}
	return errors.Join(err, serr)
}

// callsEnd waits until no call is listed.
func callsEnd(ctx context.Context, admin *api.Client) error {
	ctx, cancel := context.WithTimeout(ctx, soak.Timeout(20*time.Second))
	defer cancel()
	for {
		list, err := admin.Calls(ctx, api.CallQuery{})
		if err == nil && len(list.Calls)+list.Silent == 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			return errors.Join(fmt.Errorf("calls are left: %+v", list), err)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// TestDrill shares one cluster among its stories.
func TestDrill(t *testing.T) {
	t.Parallel()
	c := cluster(t)
	admin := c.Nodes[0].Admin
	clean := func(t *testing.T) {
		t.Helper()
		if err := errors.Join(untouched(t.Context(), admin), callsEnd(t.Context(), admin)); err != nil {
			t.Error(err)
		}
	}
	run := func(ctx context.Context, o Options, on string, do func()) (Report, error, string) {
		var said bytes.Buffer
		o.Admin, o.Port, o.allowSlowCalls = admin, sipPort, !soak.Enabled
		o.Say = func(format string, args ...any) {
			line := fmt.Sprintf(format, args...)
			fmt.Fprintln(&said, line)
			if on != "" && strings.HasPrefix(line, on) {
				do()
			}
		}
		r, err := Run(ctx, o)
		return r, err, said.String()
	}

	t.Run("each group is switched and given back, and the report is kept", func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "drills")
		r, err, said := run(t.Context(), Options{Dir: dir, Streams: crowd.Ports{sipmsg.TCP: sipPort}, habits: []phone.Habit{phone.JsSIP}}, "", nil)
		if err != nil || !r.Passed() {
			t.Fatalf("%v: %+v; it said:\n%s", err, r, said)
		}
		if f := r.Transports; len(f) != 1 || f[0].Transport != "TCP" || f[0].Calls == f[0].CallsMissed || f[0].OutageMSMax == 0 || f[0].Unreachable > 0 {
			t.Errorf("the phones on TCP measured %+v; it said:\n%s", f, said)
		}
		var order []string
		for _, s := range r.Switches {
			order = append(order, s.Worker+" "+s.Kind)
			if s.OutageMS <= 0 {
				t.Errorf("%+v took no time", s)
			}
		}
		slices.Sort(order)
		if want := []string{
			"i1 failover", "i1 giveback", "i2 failover", "i2 giveback", "p1 failover", "p1 giveback",
			"p2 failover", "p2 giveback", "s1 failover", "s1 giveback", "s2 failover", "s2 giveback",
		}; !slices.Equal(order, want) {
			t.Errorf("rehearsed were %v", order)
		}
		kept, err := os.ReadFile(r.File)
		if err != nil || filepath.Dir(r.File) != dir {
			t.Fatalf("the report is in %q: %v", r.File, err)
		}
		var printed bytes.Buffer
		if err := Print(&printed, r, true); err != nil {
			t.Fatal(err)
		}
		for what, b := range map[string][]byte{"kept": kept, "printed": printed.Bytes()} {
			var keys map[string]any
			if err := json.Unmarshal(b, &keys); err != nil {
				t.Fatal(err)
			}
			for _, k := range []string{"outage_ms_p50", "outage_ms_p99", "outage_ms_max", "registrations_lost", "confirmed_lost", "ringing_lost", "switches", "left_out", "transports"} {
				if _, ok := keys[k]; !ok {
					t.Errorf("the report that is %s lacks %s: %s", what, k, b)
				}
			}
		}
		clean(t)
	})

	t.Run("where the report could not be stored nothing begins", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if r, err, said := run(t.Context(), Options{Dir: filepath.Join(file, "drills")}, "", nil); err == nil || said != "" {
			t.Errorf("%+v, %v; it said:\n%s", r, err, said)
		}
	})

	t.Run("what an operator switches meanwhile stays as it is", func(t *testing.T) {
		operator := &drill{Options: Options{Admin: admin}}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		r, err, said := run(ctx, Options{}, "i1        failover", func() {
			if err := operator.carryOut(ctx, "s2", api.WorkerFailover); err != nil {
				t.Error(err)
			}
		})
		w, werr := admin.Worker(ctx, "s2")
		if err != nil || werr != nil || w.Serving != "s1" {
			t.Errorf("%v, %v: the group of s2 is served by %s; the drill said:\n%s", err, werr, w.Serving, said)
		}
		if want := []string{"s1: it serves the group of s2, too; give that back first", "s2: its group is served by another worker; give it back first"}; !slices.Equal(slices.Sorted(slices.Values(r.LeftOut)), want) {
			t.Errorf("left out are %q, want %q", r.LeftOut, want)
		}
		if err := operator.giveBack(ctx, "s2"); err != nil {
			t.Error(err)
		}
		clean(t)
	})

	t.Run("an interrupted drill gives back and cleans up", func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		_, err, said := run(ctx, Options{}, "i1        failover", cancel) // its group is away then
		if !errors.Is(err, context.Canceled) {
			t.Errorf("%v; it said:\n%s", err, said)
		}
		clean(t)
	})

	t.Run("a guard gives back and cleans up behind a drill that was killed", func(t *testing.T) {
		guard, dies := program(t, "drill-guard", c.Nodes[0].AdminSocket()), program(t, "drill", c.Nodes[0].AdminSocket())
		in, out, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		guard.Stdin, dies.ExtraFiles = in, []*os.File{out}
		said := &watch{word: "i1        failover", seen: make(chan struct{})}
		dies.Stdout = said
		for _, p := range []*exec.Cmd{guard, dies} {
			if err := p.Start(); err != nil {
				t.Fatal(err)
			}
		}
		in.Close()
		out.Close()
		select {
		case <-said.seen:
		case <-time.After(within):
			t.Errorf("it only said:\n%s", said)
		}
		_ = dies.Process.Kill()
		_ = dies.Wait()
		if err := guard.Wait(); err != nil {
			t.Errorf("the guard: %v\n%s", err, guard.Stderr)
		}
		clean(t)
	})

	t.Run("a pair that is not in sync is left alone", func(t *testing.T) {
		c.Nodes[1].Kill()
		ctx, cancel := context.WithTimeout(t.Context(), within)
		defer cancel()
		for { // until the standby is known to be out
			w, err := admin.Worker(ctx, "p1")
			if err == nil && !w.Synced {
				break
			}
			select {
			case <-ctx.Done():
				t.Fatalf("p1 is in sync with a node that was killed: %+v, %v", w, err)
			case <-time.After(20 * time.Millisecond):
			}
		}
		r, err, said := run(ctx, Options{}, "", nil)
		if err == nil && (len(r.Switches) > 0 || len(r.LeftOut) != 6 || r.Passed()) {
			t.Errorf("it rehearsed %+v and left out %q; it said:\n%s", r.Switches, r.LeftOut, said)
		}
		if s, err := admin.Subscribers(ctx, api.SubscriberQuery{}); err != nil || len(s.Subscribers) > 0 {
			t.Errorf("left are %d subscribers, %v", len(s.Subscribers), err)
		}
	})
}

// program is this program in another role.
func program(t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	p := exec.Command(self, args...)
	p.Stderr = new(bytes.Buffer)
	p.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return p
}

// watch sees when a program has said a word.
type watch struct {
	mu   sync.Mutex
	b    bytes.Buffer
	word string
	seen chan struct{}
}

func (w *watch) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.b.Write(b)
	if w.word != "" && strings.Contains(w.b.String(), w.word) {
		w.word = ""
		close(w.seen)
	}
	return len(b), nil
}

func (w *watch) String() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.b.String()
}

func TestADrillSwitchesOnlyAWorkerThatServesItsOwnGroupAlone(t *testing.T) {
	for _, tt := range []struct {
		name    string
		workers []api.Worker
		want    string // in the reason; "": it may
	}{
		{"all is as it should be", []api.Worker{{ID: "p1", Serving: "p1"}, {ID: "p2", Serving: "p2"}}, ""},
		{"its group was moved", []api.Worker{{ID: "p1", Serving: "p2"}, {ID: "p2", Serving: "p2"}}, "served by another worker"},
		{"it serves another group, too", []api.Worker{{ID: "p1", Serving: "p1"}, {ID: "p2", Serving: "p1"}}, "it serves the group of p2"},
		{"it was removed", []api.Worker{{ID: "p2", Serving: "p2"}}, "removed"},
	} {
		if got := moved(tt.workers, "p1"); (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestWhatAGuardHasToUndo(t *testing.T) {
	for _, tt := range []struct {
		name, told string
		want       leftover
	}{
		{"nothing began", "", leftover{}},
		{"a group is away", "subscriber a@b\naway p1\naway p1\n", leftover{[]string{"a@b"}, []string{"p1"}}},
		{"it came back", "subscriber a@b\naway p1\nhome p1\naway p2\n", leftover{[]string{"a@b"}, []string{"p2"}}},
		{"the drill cleaned up", "subscriber a@b\naway p1\nover\n", leftover{}},
		{"the last line was cut", "subscriber a@b\nov", leftover{[]string{"a@b"}, nil}},
	} {
		got, err := follow(strings.NewReader(tt.told))
		if err != nil || !slices.Equal(got.subscribers, tt.want.subscribers) || !slices.Equal(got.away, tt.want.away) {
			t.Errorf("%s: %+v, %v, want %+v", tt.name, got, err, tt.want)
		}
	}
	if _, err := follow(io.MultiReader(strings.NewReader("away p1\n"), broken{})); err == nil {
		t.Error("a guard that cannot read says nothing")
	}
}

type broken struct{}

func (broken) Read([]byte) (int, error) { return 0, errors.New("broken") }
