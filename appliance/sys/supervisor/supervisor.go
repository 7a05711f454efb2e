package supervisor

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
)

// ErrStart means that a child ended by itself before the node was ever ready.
var ErrStart = errors.New("a process of the node could not start")

// Unfit is the error of a process that does harm by running, until an operator has done
// something. It ends with UnfitCode; then so does the node, and systemd leaves it stopped.
type Unfit struct{ Why error }

// UnfitCode is EX_CONFIG of sysexits.h.
const UnfitCode = 78

func (u Unfit) Error() string { return u.Why.Error() }
func (u Unfit) Unwrap() error { return u.Why }

// stopLimit is how long a child may take from SIGTERM to its end, by default.
const stopLimit = 10 * time.Second

// Child is a process to keep running.
type Child struct {
	Name string   // in reports
	Args []string // of this program, such as "worker-process", "-c", FILE
	Env  []string // beside the supervisor's own
	// Spare is a child without which the node is ready, and goes on. It is tried
	// again also if it never could start, with pauses of up to a minute.
	Spare bool

	stdout io.Writer // nil: Config.Output
}

// Config is what Run needs.
type Config struct {
	Children []Child
	Log      *slog.Logger
	Output   io.Writer     // where whole lines of the children go, at the same time; nil: standard error
	Stop     time.Duration // from SIGTERM to SIGKILL; 0: 10 s
	// Held stays open in every child until its end. A lock on it therefore lasts
	// as long as any process of the node. Optional.
	Held *os.File
	// Exited is told of each exit at once, before the pause. It may be called
	// for several children at the same time. Optional.
	Exited func(Exit)
	// Reload is called at SIGHUP, before the children get one; after an error
	// they get none. Optional.
	Reload func() error
	// Leave is called when Run is to end, while the children still run. It must
	// end by itself. Optional.
	Leave func()
	// Ready is called once, when every child but the spare ones has said that it serves. Optional.
	Ready func()
}

// Run keeps the children running until ctx ends. Then it stops them and
// returns nil. Its only other end is ErrStart.
func Run(ctx context.Context, cfg Config) error {
	s, err := newSupervisor(cfg)
	if err != nil {
		return err
	}
	stop := ctx
	ctx, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	defer cancel(nil)

	hup := Reloads(ctx) // before anybody can know that we run and send one
	var children, others sync.WaitGroup
	for _, c := range cfg.Children {
		children.Go(func() {
			if err := s.keep(ctx, c); err != nil {
				cancel(err)
			}
		})
	}
	others.Go(func() { watchdog(ctx, cfg.Log, s.accounted) })
	others.Go(func() { s.reloads(hup) })

	select {
	case <-ctx.Done():
	case <-stop.Done():
	}
	notify(cfg.Log, daemon.SdNotifyStopping)
	if cfg.Leave != nil && ctx.Err() == nil && s.isUp() {
		cfg.Leave()
	}
	cancel(nil)
	children.Wait()
	others.Wait()
	if err := context.Cause(ctx); errors.Is(err, ErrStart) {
		return err
	}
	return nil
}

type supervisor struct {
	cfg  Config
	self string

	mu      sync.Mutex
	ready   map[string]bool        // children that have been ready once, without spare ones
	up      bool                   // all have been
	running map[string]*os.Process // those that serve now
	watches map[string]*watch      // of those that are started
}

func newSupervisor(cfg Config) (*supervisor, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find the program: %w", err)
	}
	if cfg.Stop == 0 {
		cfg.Stop = stopLimit
	}
	if cfg.Output == nil {
		cfg.Output = os.Stderr
	}
	return &supervisor{cfg: cfg, self: self, ready: map[string]bool{}, running: map[string]*os.Process{}, watches: map[string]*watch{}}, nil
}

// keep runs one child again and again.
func (s *supervisor) keep(ctx context.Context, c Child) error {
	// The kernel ties PR_SET_PDEATHSIG to the thread that starts the child.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	relaxTimers()
	b := backoff{most: lastPause}
	if c.Spare {
		b.most = sparePause
	}
	restarts := 0
	for {
		e, err := s.run(ctx, c)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil && !c.Spare && !s.isUp() {
			return fmt.Errorf("start %s: %w: %w", c.Name, ErrStart, err)
		}
		if err != nil {
			// The machine may have no memory for it just now, or the program is being
			// replaced. That must not end the processes that serve.
			pause := b.pause(0, false)
			s.cfg.Log.Error("cannot start a node process; retrying", "child", c.Name, "pause", pause, "err", err)
			wait(ctx, pause)
			continue
		}
		restarts++
		e.Restarts = restarts
		if e.Code == UnfitCode {
			if why, ok := e.lastError(); ok { // the log of the other processes has followed that line
				return Unfit{childError(why)}
			}
			return Unfit{fmt.Errorf("%w: %s cannot run with this configuration; see the error above", ErrStart, c.Name)}
		}
		if e.Signal == 0 && e.Hung == 0 && !c.Spare && !s.isUp() {
			return fmt.Errorf("%w: %s exited with %s before it was ready; see the error above", ErrStart, c.Name, e.Cause())
		}
		e.Pause = b.pause(e.Ran, e.Hung > 0)
		if s.cfg.Exited != nil {
			s.cfg.Exited(e)
		}
		s.cfg.Log.Error("node process exited; restarting", "exit", e)
		wait(ctx, e.Pause)
	}
}

// wait returns after a pause, or when ctx ends.
func wait(ctx context.Context, pause time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(pause):
	}
}

// run runs one child once, from start to end.
func (s *supervisor) run(ctx context.Context, c Child) (Exit, error) {
	began := time.Now()
	said, ready, err := os.Pipe()
	if err != nil {
		return Exit{}, err
	}
	defer said.Close()
	life, mine, err := os.Pipe()
	if err != nil {
		ready.Close()
		return Exit{}, err
	}
	defer mine.Close()

	out := &tail{out: s.cfg.Output}
	cmd := exec.CommandContext(ctx, program(s.self), c.Args...)
	cmd.Args[0] = s.self
	cmd.Env = environment(os.Environ(), c.Env)
	cmd.Stdout, cmd.Stderr = out, out
	if c.stdout != nil {
		cmd.Stdout = c.stdout
	}
	cmd.ExtraFiles = []*os.File{ready, life}
	if s.cfg.Held != nil {
		cmd.ExtraFiles = append(cmd.ExtraFiles, s.cfg.Held)
	}
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = s.cfg.Stop
	// A group of its own: ^C at a terminal is for the supervisor to pass on.
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	err = cmd.Start()
	ready.Close()
	life.Close()
	if err != nil {
		return Exit{}, err
	}
	s.cfg.Log.Info("node process started", "child", c.Name, "pid", cmd.Process.Pid)

	w := &watch{process: cmd.Process, out: out, beats: make(chan struct{}, 1)}
	s.remember(c, w)
	watching, stopWatching := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	var hung time.Duration
	watchers.Go(func() { s.listen(c, w, said) })
	watchers.Go(func() { hung = s.endIfHung(watching, c, w) })
	err = cmd.Wait()
	stopWatching()
	said.Close() // a descriptor that leaked to a grandchild must not hold us
	watchers.Wait()
	s.forget(c)
	output := out.end()
	if cmd.ProcessState == nil {
		return Exit{}, err
	}
	e := exitOf(c.Name, cmd.ProcessState)
	e.Hung, e.At, e.Ran, e.Output = hung, time.Now(), time.Since(began), output
	return e, nil
}

// listen takes what a child says, until it ends.
func (s *supervisor) listen(c Child, w *watch, said *os.File) {
	var telling sync.WaitGroup // a log that takes nothing must not hold the heartbeats up
	defer telling.Wait()
	for lines := bufio.NewScanner(said); lines.Scan(); {
		switch lines.Text() {
		case beatLine:
			w.beat()
		case readyLine:
			telling.Go(func() { s.serves(c, w.process) })
		}
	}
}

// serves takes the child's word that it is ready.
func (s *supervisor) serves(c Child, p *os.Process) {
	s.mu.Lock()
	s.running[c.Name] = p
	if !c.Spare {
		s.ready[c.Name] = true
	}
	first := !s.up && len(s.ready) == s.needed()
	s.up = s.up || first
	s.mu.Unlock()
	s.cfg.Log.Info("node process ready", "child", c.Name, "pid", p.Pid)
	if first {
		notify(s.cfg.Log, daemon.SdNotifyReady)
		if s.cfg.Ready != nil {
			s.cfg.Ready()
		}
	}
}

// needed is the number of children without which the node is not ready.
func (s *supervisor) needed() (n int) {
	for _, c := range s.cfg.Children {
		if !c.Spare {
			n++
		}
	}
	return n
}

func (s *supervisor) remember(c Child, w *watch) {
	w.accounted.Store(true)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.watches[c.Name] = w
}

func (s *supervisor) forget(c Child) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.running, c.Name)
	delete(s.watches, c.Name)
}

func (s *supervisor) isUp() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.up
}

// reloads passes each SIGHUP on to the children that are ready. One that is
// not has no handler yet, would die of it, and reads the new file anyway.
func (s *supervisor) reloads(hup <-chan os.Signal) {
	for range hup {
		notify(s.cfg.Log, reloading())
		if err := s.reload(); err != nil {
			s.cfg.Log.Error("the configuration was not reloaded", "error", err)
		}
		notify(s.cfg.Log, daemon.SdNotifyReady)
	}
}

func (s *supervisor) reload() error {
	if s.cfg.Reload != nil {
		if err := s.cfg.Reload(); err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var errs []error
	for name, p := range s.running {
		if err := p.Signal(syscall.SIGHUP); err != nil && !errors.Is(err, os.ErrProcessDone) {
			errs = append(errs, fmt.Errorf("pass it to %s: %w", name, err))
		}
	}
	return errors.Join(errs...)
}

// program is the file of this very process, also when an upgrade has put another one at its
// path: all processes of a node are of one version. The path is preferred for the name that
// it gives them.
func program(path string) string {
	const running = "/proc/self/exe"
	if now, err := os.Readlink(running); err == nil && now != path {
		return running
	}
	return path
}
