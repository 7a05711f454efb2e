package supervisor

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/packaging/soak"
)

// The test binary is its own child: role says what it is to be.
const (
	role   = "SUPERVISOR_TEST_ROLE"
	socket = "SUPERVISOR_TEST_SOCKET" // where a child says what happens to it
	quick  = "GORACE=atexit_sleep_ms=0"
)

func TestChildrenAreStartedAndStoppedInOrder(t *testing.T) {
	s := newStage(t)
	ready := make(chan struct{})
	stop, wait := run(t, Config{
		Children: []Child{s.child("front", "serves")},
		Exited:   func(e Exit) { t.Errorf("exit reported: %v", e) },
		Ready:    func() { close(ready) },
	})
	s.pid()
	<-ready
	stop()
	s.expect("stop")
	s.expect("end")
	if err := wait(); err != nil {
		t.Errorf("Run = %v", err)
	}
}

func TestAKilledChildIsReportedAtOnceAndStartedAgain(t *testing.T) {
	s := newStage(t)
	exits := make(chan Exit, 10)
	ready := make(chan struct{})
	var log strings.Builder
	stop, wait := run(t, Config{
		Children: []Child{s.child("worker", "serves")},
		Exited:   func(e Exit) { exits <- e },
		Ready:    func() { close(ready) },
		Log:      slog.New(slog.NewJSONHandler(&log, nil)),
	})
	pid := s.pid()
	<-ready
	killed := time.Now()
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	e := <-exits
	if e.Child != "worker" || e.PID != pid || e.Signal != syscall.SIGKILL || e.Code != -1 || e.Restarts != 1 || e.Pause != firstPause {
		t.Errorf("exit = %+v", e)
	}
	if d := e.At.Sub(killed); soak.Exceeds(d, 2*time.Second) {
		t.Errorf("reported %v after the kill", d)
	}
	s.expect("end")
	if again := s.pid(); again == pid {
		t.Error("the same process again")
	}
	stop()
	s.expect("stop")
	if err := wait(); err != nil {
		t.Errorf("Run = %v", err)
	}
	if want := `"exit":{"child":"worker","pid":` + fmt.Sprint(pid) + `,"cause":"signal SIGKILL"`; !strings.Contains(log.String(), want) {
		t.Errorf("the log has no %s:\n%s", want, log.String())
	}
}

func TestACrashIsReportedWithTheLastLines(t *testing.T) {
	s := newStage(t)
	exits := make(chan Exit, 10)
	var out strings.Builder
	stop, wait := run(t, Config{
		Children: []Child{s.child("worker", "crashes")},
		Exited:   func(e Exit) { exits <- e },
		Output:   &out,
	})
	for i, pause := range []time.Duration{firstPause, 2 * firstPause} {
		e := <-exits
		var want []string
		for n := 11; n < 30; n++ {
			want = append(want, fmt.Sprint("line ", n))
		}
		if want = append(want, "no end of line"); !slices.Equal(e.Output, want) {
			t.Errorf("output = %q, want %q", e.Output, want)
		}
		if e.Code != 5 || e.Cause() != "exit code 5" || e.Restarts != i+1 || e.Pause != pause {
			t.Errorf("exit = %+v, want code 5, restart %d after %v", e, i+1, pause)
		}
	}
	stop()
	if err := wait(); err != nil {
		t.Errorf("Run = %v", err)
	}
	if !strings.HasPrefix(out.String(), "line 0\nline 1\n") {
		t.Errorf("passed on: %q", out.String())
	}
}

func TestAChildThatRefusesToStartEndsTheNode(t *testing.T) {
	s := newStage(t)
	var out strings.Builder
	_, wait := run(t, Config{
		Children: []Child{s.child("front", "refuses"), s.child("worker", "serves")},
		Exited:   func(e Exit) { t.Errorf("exit reported: %v", e) },
		Ready:    func() { t.Error("the node became ready") },
		Output:   &out,
	})
	err := wait()
	if want := "a process of the node could not start: front exited with exit code 3 before it was ready; see the error above"; !errors.Is(err, ErrStart) || err.Error() != want {
		t.Errorf("Run = %v, want %s", err, want)
	}
	if out.String() != "the data directory is of another cluster\n" {
		t.Errorf("output = %q", out.String())
	}
}

func TestTheNodeGoesOnWithoutASpareChild(t *testing.T) {
	s := newStage(t)
	exits := make(chan Exit, 10)
	ready := make(chan struct{})
	console := s.child("console", "refuses")
	console.Spare = true
	stop, wait := run(t, Config{
		Children: []Child{console, s.child("front", "serves")},
		Exited:   func(e Exit) { exits <- e },
		Ready:    func() { close(ready) },
	})
	<-ready
	for i := range 2 {
		if e := <-exits; e.Child != "console" || e.Code != 3 || e.Restarts != i+1 {
			t.Errorf("exit %d = %+v", i, e)
		}
	}
	stop()
	if err := wait(); err != nil {
		t.Errorf("Run = %v", err)
	}
}

func TestAStubbornChildIsKilled(t *testing.T) {
	s := newStage(t)
	ready := make(chan struct{})
	stop, wait := run(t, Config{
		Children: []Child{s.child("front", "stubborn")},
		Ready:    func() { close(ready) },
		Stop:     50 * time.Millisecond,
	})
	s.pid()
	<-ready
	stop()
	s.expect("end")
	if err := wait(); err != nil {
		t.Errorf("Run = %v", err)
	}
}

func TestAReloadReachesSystemdAndTheChildren(t *testing.T) {
	s := newStage(t)
	states := systemd(t)
	ready := make(chan struct{})
	answers := make(chan error, 2)
	stop, wait := run(t, Config{
		Children: []Child{s.child("front", "environment")},
		Ready:    func() { close(ready) },
		Reload:   func() error { return <-answers },
	})
	s.pid()
	s.expect("NOTIFY_SOCKET= WATCHDOG_USEC=")
	<-ready
	expect := func(want string) {
		t.Helper()
		if got, _, _ := strings.Cut(<-states, "\n"); got != want {
			t.Errorf("systemd was told %q, want %q", got, want)
		}
	}
	expect("READY=1")
	answers <- errors.New("f:1: wrong")
	hangup(t)
	expect("RELOADING=1")
	expect("READY=1")
	answers <- nil
	hangup(t)
	s.expect("reload") // and only one: the first did not get through
	expect("RELOADING=1")
	expect("READY=1")
	stop()
	s.expect("stop")
	expect("STOPPING=1")
	if err := wait(); err != nil {
		t.Errorf("Run = %v", err)
	}
	if len(answers) != 0 {
		t.Error("Reload was not called for each signal")
	}
}

func hangup(t *testing.T) {
	t.Helper()
	if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
}

// systemd stands in for the service manager's socket.
func systemd(t *testing.T) <-chan string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "notify.sock")
	c, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("NOTIFY_SOCKET", path)
	states := make(chan string, 100)
	done := make(chan struct{})
	go func() {
		defer close(done)
		b := make([]byte, 4096)
		for {
			n, err := c.Read(b)
			if err != nil {
				return
			}
			states <- string(b[:n])
		}
	}()
	t.Cleanup(func() { c.Close(); <-done })
	return states
}

func TestTheWatchdogIsPingedWhileAlive(t *testing.T) {
	states := systemd(t)
	t.Setenv("WATCHDOG_USEC", "10000")
	t.Setenv("WATCHDOG_PID", fmt.Sprint(os.Getpid()))
	ctx, cancel := context.WithCancel(t.Context())
	asked := 0
	done := make(chan struct{})
	go func() {
		defer close(done)
		watchdog(ctx, slog.New(slog.DiscardHandler), func() bool {
			if asked++; asked == 5 {
				cancel()
			}
			return asked < 4
		})
	}()
	<-done
	for range 3 {
		if got := <-states; got != "WATCHDOG=1" {
			t.Errorf("systemd was told %q", got)
		}
	}
	if len(states) != 0 {
		t.Errorf("systemd was told %q by a process that is not alive", <-states)
	}
}

func TestChildrenDieWithTheSupervisor(t *testing.T) {
	for _, tt := range []struct {
		name, inner string
		lines       []string // the last one after the supervisor's end
	}{
		{"by the kernel", "deaf", []string{"start", "end"}},
		{"by the pipe, should the kernel fail", "immortal", []string{"start", "serving", "stop"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newStage(t)
			self, err := os.Executable()
			if err != nil {
				t.Fatal(err)
			}
			cmd := exec.Command(self)
			cmd.Env = append(os.Environ(), s.env, role+"=supervisor", role+"_INNER="+tt.inner)
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			last := len(tt.lines) - 1
			for _, line := range tt.lines[:last] {
				s.expect(line)
			}
			if err := cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			cmd.Wait() // it was killed
			s.expect(tt.lines[last])
		})
	}
}

// TestALockLastsAsLongAsAnyProcess: what follows a killed supervisor can tell
// that one of its processes still runs.
func TestALockLastsAsLongAsAnyProcess(t *testing.T) {
	s := newStage(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	cmd := exec.Command(self)
	cmd.Env = append(os.Environ(), s.env, role+"=supervisor", role+"_INNER=left", role+"_HELD="+dir)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	left := s.pid()
	s.expect("serving")
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	cmd.Wait() // it was killed
	if f, err := lock(dir); err == nil {
		f.Close()
		t.Error("the lock is free while a process of the node runs")
	}
	if err := syscall.Kill(left, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	s.expect("end")
	for { // its files are closed one after the other
		if f, err := lock(dir); err == nil {
			f.Close()
			return
		}
		runtime.Gosched()
	}
}

func lock(dir string) (*os.File, error) {
	if dir == "" {
		return nil, nil
	}
	f, err := os.Open(dir)
	if err == nil {
		err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	}
	return f, err
}

// TestANodeThatIsUpOutlivesAProcessThatCannotBeStarted takes the program away
// while the node runs, as an upgrade does, and for a while the right to run it. No
// memory for another process is the same to the supervisor.
func TestANodeThatIsUpOutlivesAProcessThatCannotBeStarted(t *testing.T) {
	s := newStage(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	program := filepath.Join(t.TempDir(), "program")
	if b, err := os.ReadFile(self); err != nil {
		t.Fatal(err)
	} else if err := os.WriteFile(program, b, 0o700); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program)
	cmd.Env = append(os.Environ(), s.env, role+"=supervisor", role+"_INNER=serves", quick)
	out, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	log := bufio.NewScanner(out)
	until := func(text string) {
		t.Helper()
		for log.Scan() {
			if strings.Contains(log.Text(), text) {
				return
			}
		}
		t.Fatalf("the supervisor ended, and never said %q", text)
	}
	pid := s.pid()
	until("process ready")
	if err := errors.Join(os.Chmod(program, 0o600), os.Rename(program, program+".away")); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	s.expect("end")
	until("cannot start")
	if err := os.Chmod(program+".away", 0o700); err != nil {
		t.Fatal(err)
	}
	s.pid()
	until("process ready")
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	s.expect("stop")
	if err := cmd.Wait(); err != nil {
		t.Error(err)
	}
}

func TestAProcessStartedByHandHasNoSupervisor(t *testing.T) {
	ctx, p := Attach(t.Context())
	if ctx != t.Context() {
		t.Error("the context is not the caller's")
	}
	if err := p.Ready(); err != nil {
		t.Errorf("Ready = %v", err)
	}
}

func TestThePauseDoublesAndBeginsAnew(t *testing.T) {
	b := backoff{most: lastPause}
	ms := time.Millisecond
	for i, step := range []struct{ ran, want time.Duration }{
		{0, 100 * ms}, {0, 200 * ms}, {29 * time.Second, 400 * ms}, {0, 800 * ms}, {0, 1600 * ms}, {0, 3200 * ms},
		{0, 5 * time.Second}, {0, 5 * time.Second}, {30 * time.Second, 100 * ms}, {0, 200 * ms},
	} {
		if got := b.pause(step.ran, false); got != step.want {
			t.Errorf("pause %d after %v = %v, want %v", i, step.ran, got, step.want)
		}
	}
}

func TestLongOutputIsCutIntoLines(t *testing.T) {
	var out strings.Builder
	tl := &tail{out: &out}
	long := strings.Repeat("x", 3*maxLine+5)
	for _, part := range []string{"a", "b\nc", "\n", "\n", long, "\nlast"} {
		if n, err := tl.Write([]byte(part)); n != len(part) || err != nil {
			t.Fatalf("Write = %d, %v", n, err)
		}
	}
	full := strings.Repeat("x", maxLine)
	want := []string{"ab", "c", "", full, full, full, "xxxxx", "last"}
	if got := tl.end(); !slices.Equal(got, want) {
		t.Errorf("%d lines, want %d", len(got), len(want))
	}
	if out.String() != "ab\nc\n\n"+long+"\nlast" {
		t.Errorf("passed on %d bytes, not what was written", out.Len())
	}
}
