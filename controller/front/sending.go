package front

import (
	"errors"
	"net"
	"net/netip"
	"sync"
	"syscall"

	"bellwether/controller/machine"
	"bellwether/controller/machine/wire"
)

const (
	queueBytes = 8 << 20   // messages that wait for a socket to take them
	keptBytes  = 256 << 10 // room for them that stays after a burst
)

// socket is a UDP socket with the messages that wait to leave by it. Who flushes it
// gives them to the kernel himself: to wake another goroutine would cost more. Only
// what is left then is for the goroutine of the socket.
type socket struct {
	*listener
	conn machine.UDPConn
	raw  syscall.RawConn
	wake chan struct{} // holds one element when the goroutine is to write
	done chan struct{}

	reading machine.Turns // one for each batch

	mu     sync.Mutex // guards the rest
	queue  outgoing
	busy   bool // somebody writes, or is about to
	closed bool

	// Of whoever writes.
	writer *wire.Writer
	taken  outgoing
	rest   []wire.Datagram // of those
}

// outgoing are datagrams with the memory of their bytes.
type outgoing struct {
	datagrams []wire.Datagram
	bytes     []byte
}

func newSocket(l *listener, conn machine.UDPConn) *socket {
	raw, _ := conn.SyscallConn() // fails for nil only
	return &socket{
		listener: l, conn: conn, raw: raw, writer: wire.NewWriter(raw),
		wake: make(chan struct{}, 1), done: make(chan struct{}),
	}
}

func (s *socket) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.closed {
		s.closed = true
		close(s.done)
		s.conn.Close()
	}
}

// send has a copy of raw leave by a socket; false if too much waits for that.
func (f *Front) send(s *socket, raw []byte, to netip.AddrPort) bool {
	s.mu.Lock()
	q := &s.queue
	at := len(q.bytes)
	if at+len(raw) > queueBytes {
		s.mu.Unlock()
		f.count.drop(SocketFull)
		return false
	}
	q.bytes = append(q.bytes, raw...)
	q.datagrams = append(q.datagrams, wire.Datagram{Bytes: q.bytes[at:], Peer: to})
	s.mu.Unlock()
	f.batches.flush(s)
	return true
}

// Flush sends what waits, as far as that takes no waiting.
func (s *socket) Flush() {
	s.mu.Lock()
	other := s.busy
	s.busy = true
	s.mu.Unlock()
	if other || !s.take() {
		return
	}
	if s.give(false); len(s.rest) > 0 || s.take() {
		s.wake <- struct{}{}
	}
}

// write sends what Flush has left, until close.
func (s *socket) write() {
	for {
		select {
		case <-s.wake:
			for s.give(true); s.take(); {
				s.give(true)
			}
		case <-s.done:
			return
		}
	}
}

// take takes what waits. If that is nothing, the caller is no longer the one who writes.
func (s *socket) take() bool {
	clear(s.taken.datagrams)
	spare := outgoing{s.taken.datagrams[:0], s.taken.bytes[:0]}
	if cap(spare.bytes) > keptBytes {
		spare = outgoing{}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.taken, s.queue = s.queue, spare
	s.rest = s.taken.datagrams
	s.busy = len(s.rest) > 0
	return s.busy
}

// give gives what was taken to the kernel.
func (s *socket) give(wait bool) {
	for len(s.rest) > 0 {
		n, err := s.writer.Write(s.rest, wait)
		s.count.sent.Add(uint64(n))
		switch {
		case errors.Is(err, net.ErrClosed):
			n = len(s.rest)
		case err != nil: // the first one cannot be sent; the others may
			s.count.drop(SendFailed)
			n = 1
		case n == 0:
			return
		}
		s.rest = s.rest[n:]
	}
}
