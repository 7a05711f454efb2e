package virtual

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// errEnded is what the goroutines of an ended process get until they have returned.
var errEnded = net.ErrClosed

// Process is the operating system of one process: a machine.Virtual, a vip.Host and an
// ha.FileSystem.
type Process struct {
	net      *Network
	host     *Host
	name     string
	pid      int
	booted   time.Time
	ctx      context.Context
	cancel   context.CancelFunc
	frozenAt atomic.Int64 // on the lease clock; 0: the process runs

	ended   bool
	sockets map[socket]bool
	changed sync.Cond // the process thawed or ended, or its disk changed
}

// socket is what a process has open. The caller holds the lock.
type socket interface {
	close()
	thaw()
}

// Start returns a new process.
func (h *Host) Start(name string) *Process {
	n := h.net
	n.mu.Lock()
	defer n.mu.Unlock()
	if h.off {
		h.off, h.booted = false, time.Now().Add(-10*time.Second) // the time to boot
	}
	n.lastPID++
	p := &Process{net: n, host: h, name: name, pid: n.lastPID, booted: h.booted, sockets: map[socket]bool{}}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.changed.L = &n.mu
	h.processes[p] = true
	return p
}

// Context ends with the process, so that its goroutines return.
func (p *Process) Context() context.Context { return p.ctx }

// PID implements machine.Virtual.
func (p *Process) PID() int { return p.pid }

// Now implements machine.Virtual.
func (p *Process) Now() time.Duration {
	if at := p.frozenAt.Load(); at != 0 {
		return time.Duration(at)
	}
	return time.Since(p.booted)
}

// Exit implements machine.Virtual.
func (p *Process) Exit(int) { _ = p.call(p.end) } // it may have ended already

// Kill is SIGKILL: the sockets are closed, and what was written to files stays.
func (p *Process) Kill() {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	p.end()
}

func (p *Process) end() {
	p.ended = true
	p.frozenAt.Store(0)
	for s := range p.sockets {
		s.close()
	}
	delete(p.host.processes, p)
	p.changed.Broadcast()
	p.cancel()
}

// Freeze is SIGSTOP as others see it: the process reads nothing, nothing leaves it, and
// its lease clock stands until it jumps at Thaw. Its timers cannot be stopped. What they
// write to a connection leaves at Thaw, and their datagrams are lost.
func (p *Process) Freeze() {
	_ = p.call(func() { p.frozenAt.Store(int64(p.Now())) }) // an ended process stays so
}

// Thaw is SIGCONT.
func (p *Process) Thaw() {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	p.frozenAt.Store(0)
	for s := range p.sockets {
		s.thaw()
	}
	p.changed.Broadcast()
}

// Frozen reports whether the process is between Freeze and Thaw.
func (p *Process) Frozen() bool { return p.frozen() }

// AwaitThaw returns when the process runs, or has ended.
func (p *Process) AwaitThaw() { _ = p.call(func() {}) }

func (p *Process) frozen() bool { return p.frozenAt.Load() != 0 }

// call runs a system call under the lock, once the process is not frozen.
func (p *Process) call(fn func()) error {
	p.net.mu.Lock()
	defer p.net.mu.Unlock()
	for p.frozen() {
		p.changed.Wait()
	}
	if p.ended {
		return errEnded
	}
	fn()
	return nil
}

// sleep waits for d, but not beyond the end of ctx or of the process.
func (p *Process) sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-p.ctx.Done():
		return errEnded
	}
}
