package supervisor

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/sys/unix"
)

func init() {
	// PR_SET_PDEATHSIG belongs to a thread, here to the first one: child must
	// run on it to take it back.
	runtime.LockOSThread()
}

func TestMain(m *testing.M) {
	if r := os.Getenv(role); r != "" {
		os.Exit(child(r))
	}
	goleak.VerifyTestMain(m)
}

// child is what a started process does.
func child(r string) int {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	if r == "supervisor" {
		c := Child{Name: "inner", Env: []string{role + "=" + os.Getenv(role+"_INNER")}}
		held, err := lock(os.Getenv(role + "_HELD"))
		if err != nil {
			return 1
		}
		if err := Run(ctx, Config{Children: []Child{c}, Log: slog.New(slog.NewTextHandler(os.Stderr, nil)), Held: held}); err != nil {
			return 1
		}
		return 0
	}
	parent := &Parent{}
	if r != "deaf" && r != "left" { // one that does not hear the end of its supervisor
		ctx, parent = Attach(ctx)
	}
	if r == "immortal" || r == "left" { // as if the kernel did not kill it with its supervisor
		if err := unix.Prctl(unix.PR_SET_PDEATHSIG, 0, 0, 0, 0); err != nil {
			return 9
		}
	}
	conn, err := net.Dial("unix", os.Getenv(socket))
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 9
	}
	say := func(format string, args ...any) { fmt.Fprintf(conn, format+"\n", args...) }
	say("start %d", os.Getpid())
	hup := Reloads(context.Background())
	switch r {
	case "refuses":
		fmt.Fprintln(os.Stderr, "the data directory is of another cluster")
		return 3
	case "crashes":
		if err := parent.Ready(); err != nil {
			return 9
		}
		for i := range 30 {
			fmt.Fprintln(os.Stderr, "line", i)
		}
		fmt.Fprint(os.Stderr, "no end of line")
		return 5
	case "deadlocks":
		parent.Heart.Watch(ctx, deadlock)
	case "stubborn":
		signal.Ignore(syscall.SIGTERM)
		ctx = context.Background()
	case "environment":
		say("NOTIFY_SOCKET=%s WATCHDOG_USEC=%s", os.Getenv("NOTIFY_SOCKET"), os.Getenv("WATCHDOG_USEC"))
	}
	if err := parent.Ready(); err != nil {
		return 9
	}
	if r == "immortal" || r == "left" {
		say("serving")
	}
	for {
		select {
		case <-hup:
			say("reload")
		case <-ctx.Done():
			say("stop")
			return 0
		}
	}
}

// stage is where children say what happens to them.
type stage struct {
	t     *testing.T
	env   string
	lines chan string // "start PID", "stop", ..., and "end" when a child's connection closed
}

func newStage(t *testing.T) *stage {
	path := filepath.Join(t.TempDir(), "stage.sock")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	s := &stage{t: t, env: socket + "=" + path, lines: make(chan string, 100)}
	var readers sync.WaitGroup
	readers.Go(func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			readers.Go(func() {
				defer c.Close()
				for in := bufio.NewScanner(c); in.Scan(); {
					s.lines <- in.Text()
				}
				s.lines <- "end"
			})
		}
	})
	t.Cleanup(func() { l.Close(); readers.Wait() })
	return s
}

// expect waits for the next line and returns what follows the wanted beginning.
func (s *stage) expect(want string) string {
	s.t.Helper()
	select {
	case got := <-s.lines:
		rest, ok := strings.CutPrefix(got, want)
		if !ok {
			s.t.Fatalf("a child said %q, want %q", got, want)
		}
		return strings.TrimSpace(rest)
	case <-time.After(20 * time.Second):
		s.t.Fatalf("no child said %q", want)
		return ""
	}
}

func (s *stage) pid() (pid int) {
	s.t.Helper()
	if _, err := fmt.Sscan(s.expect("start"), &pid); err != nil {
		s.t.Fatal(err)
	}
	return pid
}

func (s *stage) child(name, r string) Child {
	return Child{Name: name, Env: []string{s.env, role + "=" + r, quick}}
}

// run starts a supervisor and returns how to stop it and to get its error.
func run(t *testing.T, cfg Config) (stop func(), wait func() error) {
	t.Helper()
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	if cfg.Output == nil {
		cfg.Output = io.Discard
	}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- Run(ctx, cfg) }()
	return stop, func() error {
		select {
		case err := <-done:
			return err
		case <-time.After(20 * time.Second):
			t.Fatal("the supervisor did not end")
			return nil
		}
	}
}
