// Package udp serves the UDP sockets of many media streams on one goroutine.
//
// A media packet costs less to forward than a thread costs to wake. So a Loop waits
// for all its sockets with one epoll instance, reads in batches, and under load pauses
// between rounds, as a network card coalesces interrupts. A packet that arrives at an
// idle loop is handled at once. Reading and writing do not allocate.
//
// It knows nothing of what the datagrams hold. One Loop uses one processor at most,
// holds none while it waits, and yields after every few hundred datagrams.
// Each socket gets one batch in a round, so a flood at one port does not starve the
// others. A datagram that is too large, or that finds a socket's buffer full, is dropped.
//
// Lock order: Socket.mu, then Loop.mu. No lock is held during a call of a Handler.
package udp

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"bellwether/controller/machine"
)

// maxBurst is the number of datagrams after which a loop yields its processor.
const maxBurst = 256

// overloadAfter is how long every round must leave sockets waiting for a loop to count as overloaded.
const overloadAfter = 200 * time.Millisecond

// Options configure a Loop.
type Options struct {
	// Period is the time from one round to the next under load, and so about the longest
	// that a packet waits.
	Period time.Duration
	// MaxBacklog, unless 0, has an overloaded loop drop all but the last so many datagrams of an
	// audio socket. They are too late to be played, and would delay the others.
	MaxBacklog int
	// FreeBind lets sockets bind an address that the machine does not have yet.
	FreeBind bool
	// DSCP returns the class of audio, 0 to 63, for each Socket.SetAudio; nil: 46.
	DSCP func() int
	// Machine opens the sockets.
	Machine machine.Machine
}

// Loop reads its sockets and calls their handlers. It is safe for concurrent use.
type Loop struct {
	options Options
	epoll   int
	virtual *virtualLoop // nil on a real machine
	waiter  *waiter
	done    chan struct{}
	close   func() error
	round   uint32
	crowded time.Time    // since when every round has left sockets waiting; zero if this one leaves none
	class   atomic.Int32 // the last result of readClass

	mu      sync.Mutex
	sockets map[int32]*Socket // by descriptor; nil after Close
}

// DefaultPeriod suits a loop at which media ends.
const DefaultPeriod = 4 * time.Millisecond

// NewLoop starts a loop with DefaultPeriod.
func NewLoop() (*Loop, error) { return Start(Options{Period: DefaultPeriod}) }

// Start starts a loop without sockets.
func Start(o Options) (*Loop, error) {
	l := &Loop{options: o, done: make(chan struct{}), sockets: map[int32]*Socket{}}
	if v := o.Machine.Virtual; v != nil {
		l.virtual = &virtualLoop{machine: v, sockets: map[machine.UDPConn]struct{}{}}
		l.close = l.virtual.close
		return l, nil
	}
	var err error
	if l.epoll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err == nil {
		l.waiter, err = newWaiter(l.epoll)
	}
	if err != nil {
		_ = unix.Close(l.epoll) // which may be -1
		return nil, fmt.Errorf("start the media loop: %w", err)
	}
	l.close = sync.OnceValue(l.shutDown)
	l.readClass()
	go l.run()
	return l, nil
}

func (l *Loop) watch(fd int) error {
	return unix.EpollCtl(l.epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(fd)})
}

// Close closes the loop's sockets, and waits for a Handler that is running. A Handler
// must not call it.
func (l *Loop) Close() error { return l.close() }

func (l *Loop) shutDown() error {
	l.mu.Lock()
	sockets := l.sockets
	l.sockets = nil
	l.mu.Unlock()
	err := l.waiter.close()
	<-l.done
	for _, s := range sockets {
		s.Close()
	}
	return errors.Join(err, unix.Close(l.epoll))
}

func (l *Loop) run() {
	defer close(l.done)
	events, b := make([]unix.EpollEvent, maxBurst), newBatch()
	var previous time.Time // the start of the last round that had datagrams
	for open, idle := true, true; open; {
		start := time.Now()
		n := ready(l.epoll, events)
		if n < len(events) {
			l.crowded = time.Time{}
		} else if l.crowded.IsZero() {
			l.crowded = start
		}
		behind := l.serve(events[:n], b) || n == len(events)
		// While datagrams are rare, a pause would only add a wakeup to each.
		idle = n == 0 || idle && !behind && start.Sub(previous) > l.options.Period
		if n > 0 {
			previous = start
		}
		switch {
		case idle:
			open = l.waiter.readable()
		case behind:
			open = l.waiter.sleep(0)
		default:
			open = l.waiter.sleep(l.options.Period - time.Since(start))
		}
	}
}

// stale returns how many of the n datagrams that have waited at a socket are dropped.
func (l *Loop) stale(s *Socket, n int) int {
	keep := l.options.MaxBacklog
	if keep == 0 || n <= keep || l.crowded.IsZero() || !s.audio.Load() || time.Since(l.crowded) < overloadAfter {
		return 0
	}
	return n - keep
}

// serve handles one batch of each socket, and reports whether more datagrams may wait.
func (l *Loop) serve(events []unix.EpollEvent, b *batch) (behind bool) {
	burst := 0
	l.round++
	for _, e := range events {
		if burst >= maxBurst {
			burst = 0
			l.waiter.sleep(0)
		}
		l.mu.Lock()
		s := l.sockets[e.Fd]
		l.mu.Unlock()
		if s != nil {
			n := s.serve(b, l)
			burst, behind = burst+n, behind || n == batchSize
		}
	}
	return behind
}
