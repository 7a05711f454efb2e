package amr

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// PathVariable is the environment variable that names a program other than the package's.
	PathVariable = "BELLWETHER_AMR"
	packagedPath = "/usr/libexec/bellwether/amr"

	// hangTimeout is short, since other calls may wait behind a frame.
	hangTimeout = 500 * time.Millisecond
	// A process that fails within settleTime of its start is not replaced at once. It is left
	// out for restartDelay, or for settleTime if it has hung.
	settleTime   = 5 * time.Second
	restartDelay = time.Second
)

// MissingError refuses a call that needs the program at a node without it.
type MissingError struct{}

func (MissingError) Error() string {
	return "no common codec: AMR needs the package bellwether-amr on each node"
}

// ReasonPhrase is that of the 488. Unlike a Warning, it gets into the list of failures.
func (MissingError) ReasonPhrase() string { return "AMR Needs Package bellwether-amr" }

// Failures counts how often the program could not start, has ended or answered wrongly, and has hung.
type Failures struct{ Start, Crash, Hang uint64 }

// program has a process for each processor, as far as streams have needed them.
type program struct {
	path      string
	timeout   time.Duration
	processes []process

	unstarted, crashed, hung atomic.Uint64
}

var current atomic.Pointer[program]

func init() { Use(cmp.Or(os.Getenv(PathVariable), packagedPath), hangTimeout) }

// Use makes all streams use another program, which has so long for a frame, until restore is called.
func Use(path string, timeout time.Duration) (restore func()) {
	p := &program{path: path, timeout: timeout, processes: make([]process, runtime.GOMAXPROCS(0))}
	before := current.Swap(p)
	return func() {
		current.Store(before)
		for i := range p.processes {
			p.processes[i].mu.Lock()
			_ = p.processes[i].stop() // says that it was killed
			p.processes[i].mu.Unlock()
		}
	}
}

// Installed reports whether the program is there at this moment.
func Installed() bool {
	const executable = 1
	return syscall.Access(current.Load().path, executable) == nil
}

// Failed returns the failures that this process has seen.
func Failed() Failures {
	p := current.Load()
	return Failures{Start: p.unstarted.Load(), Crash: p.crashed.Load(), Hang: p.hung.Load()}
}

// exchange fills reply, which may share its memory with request.
func (p *program) exchange(stream uint64, request, reply []byte) error {
	c := &p.processes[stream%uint64(len(p.processes))]
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cmd == nil {
		if time.Now().Before(c.notBefore) {
			return c.err
		}
		if err := c.start(p.path); err != nil {
			p.unstarted.Add(1)
			return c.fail(fmt.Errorf("start the AMR program: %w; install the package bellwether-amr", err), restartDelay)
		}
	}
	err := c.exchange(request, reply, p.timeout)
	if err == nil {
		c.err = nil
		return nil
	}
	exit := c.stop()
	if errors.Is(err, os.ErrDeadlineExceeded) {
		p.hung.Add(1)
		return c.fail(fmt.Errorf("run the AMR program: no reply within %v", p.timeout), settleTime)
	}
	p.crashed.Add(1)
	return c.fail(fmt.Errorf("run the AMR program: %w (%s)", err, exit), restartDelay)
}

// process is one run of the program after another. Each ends with its socket, and so with its parent.
type process struct {
	mu        sync.Mutex
	cmd       *exec.Cmd // nil: none runs
	socket    *os.File
	started   time.Time
	notBefore time.Time // of the next start
	err       error     // of the last frame
}

func (c *process) start(path string) error {
	c.started = time.Now()
	pair, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_SEQPACKET|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	err = syscall.SetNonblock(pair[0], true) // for deadlines
	near, far := os.NewFile(uintptr(pair[0]), "socket"), os.NewFile(uintptr(pair[1]), "socket")
	defer func() { _ = far.Close() }()
	cmd := &exec.Cmd{Path: path, Env: []string{}, Stdin: far, Stderr: os.Stderr}
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return errors.Join(err, near.Close())
	}
	c.cmd, c.socket = cmd, near
	return nil
}

func (c *process) exchange(request, reply []byte, timeout time.Duration) error {
	if _, err := c.socket.Write(request); err != nil { // the only one in the socket, so it does not block
		return err
	}
	if err := c.socket.SetReadDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	n, err := c.socket.Read(reply)
	if err == nil && n != len(reply) {
		return errors.New("its reply is too short")
	}
	return err
}

// stop returns how the process has ended.
func (c *process) stop() (exit string) {
	if c.cmd != nil {
		_, _, _ = c.cmd.Process.Kill(), c.cmd.Wait(), c.socket.Close()
		exit, c.cmd = c.cmd.ProcessState.String(), nil
	}
	return exit
}

// fail logs the first of a row of failures.
func (c *process) fail(err error, delay time.Duration) error {
	if c.err == nil {
		slog.Error("calls with AMR are silent until its program has restarted", "err", err)
	}
	if c.err = err; time.Since(c.started) < settleTime {
		c.notBefore = time.Now().Add(delay)
	}
	return err
}
