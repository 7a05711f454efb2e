// Package process runs a program beside a test, and keeps its output. The drivers of
// outside programs build on it.
//
// The program and its children are killed when the test ends, and a failed test prints
// the end of the output. Whatever goes wrong fails the test that asked.
package process

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// Options say where and how a program runs.
type Options struct {
	Name    string         // in messages
	Dir     string         // working directory
	Prefix  []string       // command that runs the program, such as netns.Namespace.Prefix
	Session bool           // in a session of its own, which has its own share of the processors
	Quiet   bool           // the output is not kept
	OnLine  func(string)   // gets each line of the output and then the exit status, on another goroutine
	Noise   *regexp.Regexp // what a failed test does not print
}

// Process is a started program.
type Process struct {
	Options
	Cmd *exec.Cmd

	done chan struct{}
	err  error // valid when done is closed
	kill sync.Once

	mu      sync.Mutex
	output  strings.Builder
	partial string // the line that OnLine gets next
	read    int    // of output, by Expect
}

// Command is exec.Command with the prefix and the directory.
func (o Options) Command(args ...string) *exec.Cmd {
	args = slices.Concat(o.Prefix, args)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = o.Dir
	return cmd
}

// Start starts a command on the caller's thread, and so in its network namespace.
// The end of that thread would signal the program, so no goroutine may exit while locked.
func (o Options) Start(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	p := &Process{Options: o, Cmd: cmd, done: make(chan struct{})}
	if !o.Quiet || o.OnLine != nil {
		cmd.Stdout, cmd.Stderr, cmd.WaitDelay = p, p, time.Second
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: o.Session, Setpgid: !o.Session, Pdeathsig: syscall.SIGTERM}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		if err := cmd.Wait(); !errors.Is(err, exec.ErrWaitDelay) {
			p.err = err
		}
		if o.OnLine != nil {
			_, _ = fmt.Fprintln(p, " =>", cmd.ProcessState)
		}
		close(p.done)
	}()
	t.Cleanup(func() {
		if p.Kill(); t.Failed() && !o.Quiet {
			text := p.Output()
			if o.Noise != nil {
				text = o.Noise.ReplaceAllString(text, "")
			}
			t.Logf("end of the output of %s (%v):\n%s", o.Name, cmd.ProcessState, text[max(0, len(text)-12000):])
		}
	})
	return p
}

// Running reports whether the program has not ended.
func (p *Process) Running() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// Wait is exec.Cmd.Wait, but may be repeated.
func (p *Process) Wait() error {
	<-p.done
	return p.err
}

// EndsWithin waits for the end. At the timeout it kills the program and returns false.
func (p *Process) EndsWithin(timeout time.Duration) bool {
	timer := time.AfterFunc(timeout, p.Kill)
	<-p.done
	return timer.Stop()
}

// Kill kills the process group, and waits for the program's end.
func (p *Process) Kill() {
	p.kill.Do(func() {
		// After the end, a process with this ID is a stranger.
		if pid := p.Cmd.Process.Pid; p.Running() || errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
			_ = syscall.Kill(-pid, syscall.SIGKILL) // the group may be empty
		}
	})
	<-p.done
}

// Write adds to the output.
func (p *Process) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.Quiet {
		p.output.Write(b)
	}
	if p.OnLine != nil {
		lines := strings.Split(p.partial+string(b), "\n")
		p.partial = lines[len(lines)-1]
		for _, line := range lines[:len(lines)-1] {
			p.OnLine(strings.TrimRight(line, "\r"))
		}
	}
	return len(b), nil
}

// Output returns standard output and standard error so far.
func (p *Process) Output() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.output.String()
}

// Count returns how often the program has printed a text.
func (p *Process) Count(text string) int { return strings.Count(p.Output(), text) }

// Await waits for a text in the output after an offset.
func (p *Process) Await(t testing.TB, offset int, text string) {
	t.Helper()
	p.await(t, text, func() bool { return strings.Contains(p.output.String()[offset:], text) })
}

// Expect waits for a pattern after the one that was expected before, and returns the submatches.
func (p *Process) Expect(t testing.TB, pattern string) (match []string) {
	t.Helper()
	re := regexp.MustCompile(pattern)
	p.await(t, pattern, func() bool {
		rest := p.output.String()[p.read:]
		if match = re.FindStringSubmatch(rest); match != nil {
			p.read += re.FindStringIndex(rest)[1]
		}
		return match != nil
	})
	return match
}

func (p *Process) await(t testing.TB, what string, printed func() bool) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() error {
		p.mu.Lock()
		defer p.mu.Unlock()
		if !printed() {
			return fmt.Errorf("%s has not printed %#q", p.Name, what)
		}
		return nil
	})
}

// Dial connects to a TCP port of the program as soon as it listens.
func (p *Process) Dial(t testing.TB, timeout time.Duration, addr string) (conn net.Conn) {
	t.Helper()
	eventually.Holds(t, timeout, p.Name+" listens", func() (err error) {
		if conn, err = net.Dial("tcp", addr); err != nil && !p.Running() && p.err != nil {
			t.Fatalf("%s has ended: %v", p.Name, p.err)
		}
		return err
	})
	return conn
}

// Files are contents by file name.
type Files map[string]string

// Write writes the files into a directory.
func (f Files) Write(t testing.TB, dir string) {
	t.Helper()
	for name, text := range f {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
