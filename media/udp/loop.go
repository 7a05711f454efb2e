// Package udp serves the UDP sockets of many media streams on one goroutine.
//
// A media packet costs less to forward than a thread costs to wake. So a Loop waits
// for all its sockets with one epoll instance, reads in batches, and under load pauses
// between rounds, as a network card coalesces interrupts. A packet that arrives at an
// idle loop is handled at once. Reading and writing do not allocate.
//
// It knows nothing of what the datagrams hold. One Loop uses one processor at most.
// Each socket gets one batch in a round, so a flood at one port does not starve the
// others. A datagram that is too large, or that finds a socket's buffer full, is dropped.
//
// Lock order: Socket.mu, then Loop.mu. No lock is held during a call of a Handler.
package udp

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// pause is the time between two rounds, and so about the longest that a packet waits.
const pause = 4 * time.Millisecond

// Loop reads its sockets and calls their handlers. It is safe for concurrent use.
type Loop struct {
	epoll, stop int // stop is an eventfd
	done        chan struct{}
	close       func() error

	mu      sync.Mutex
	sockets map[int32]*Socket // by descriptor; nil after Close
}

// NewLoop starts a loop without sockets.
func NewLoop() (*Loop, error) {
	l := &Loop{done: make(chan struct{}), sockets: map[int32]*Socket{}}
	var errEpoll, errStop error
	l.epoll, errEpoll = unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	l.stop, errStop = unix.Eventfd(0, unix.EFD_CLOEXEC)
	err := errors.Join(errEpoll, errStop)
	if err == nil {
		err = l.watch(l.stop)
	}
	if err != nil {
		_, _ = unix.Close(l.epoll), unix.Close(l.stop) // either may be -1
		return nil, fmt.Errorf("start the media loop: %w", err)
	}
	l.close = sync.OnceValue(l.shutDown)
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
	if _, err := unix.Write(l.stop, binary.NativeEndian.AppendUint64(nil, 1)); err != nil {
		return fmt.Errorf("stop the media loop: %w", err)
	}
	<-l.done
	for _, s := range sockets {
		s.Close()
	}
	return errors.Join(unix.Close(l.epoll), unix.Close(l.stop))
}

func (l *Loop) run() {
	defer close(l.done)
	events, b := make([]unix.EpollEvent, 256), newBatch()
	for {
		n, err := unix.EpollWait(l.epoll, events, -1)
		if err != nil {
			continue // a signal
		}
		behind := n == len(events)
		for _, e := range events[:n] {
			if int(e.Fd) == l.stop {
				return
			}
			l.mu.Lock()
			s := l.sockets[e.Fd]
			l.mu.Unlock()
			if s != nil && s.serve(b) == batchSize {
				behind = true
			}
		}
		if !behind {
			time.Sleep(pause)
		}
	}
}
