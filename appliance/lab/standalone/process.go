package standalone

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	stopTimeout = 15 * time.Second // until the node is killed
	keptLines   = 4
)

// process is a running bellwether node.
type process struct {
	running context.Context // ends when the node is to stop, or has exited
	cancel  context.CancelFunc
	exited  chan struct{}

	mu     sync.Mutex
	log    io.Writer
	last   []string
	damage string // warnings from before logTo that still hold after the start
}

func startProcess(ctx context.Context, binary, file string) (*process, error) {
	output, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	p := &process{exited: make(chan struct{}), log: io.Discard}
	p.running, p.cancel = context.WithCancel(ctx)
	cmd := exec.CommandContext(p.running, binary, "node", "-c", file)
	// With the reading end open, the node gets no SIGPIPE when this process is killed.
	cmd.Stdin, cmd.Stdout, cmd.Stderr = output, w, w
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, stopTimeout
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGTERM}
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // the kernel ties the death signal to the thread that starts the child
		defer runtime.UnlockOSThread()
		started <- errors.Join(cmd.Start(), w.Close())
		p.follow(bufio.NewReader(output))
		_, _ = cmd.Wait(), output.Close() // its log says how it ended
		p.cancel()
		close(p.exited)
	}()
	if err := <-started; err != nil {
		return nil, fmt.Errorf("start the node: %w", err)
	}
	return p, nil
}

// follow passes on warnings, errors and the return of the PBX.
func (p *process) follow(log *bufio.Reader) {
	for line, err := log.ReadString('\n'); err == nil; line, err = log.ReadString('\n') {
		info := strings.Contains(line, " level=INFO ") || strings.Contains(line, `"level":"INFO"`)
		if p.running.Err() != nil && strings.Contains(line, "link to ") {
			continue // its processes stop in any order
		}
		if !info || strings.Contains(line, "registered") || strings.Contains(line, "SIP server again") {
			p.mu.Lock()
			p.last = append(p.last[max(0, len(p.last)-keptLines+1):], strings.TrimPrefix(line, "bellwether: "))
			if p.log == io.Discard && strings.Contains(line, "unreadable") {
				p.damage += line
			}
			_, _ = io.WriteString(p.log, line) // calls go on without a reader
			p.mu.Unlock()
		}
	}
}

func (p *process) logTo(w io.Writer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.log = w
	_, _ = io.WriteString(w, p.damage)
}

// problems returns the last lines that follow has passed on.
func (p *process) problems() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return cmp.Or(strings.TrimSpace(strings.Join(p.last, "")), "it has logged no cause")
}

func (p *process) stop() {
	p.cancel()
	<-p.exited
}
