package fastpath

import (
	"sync"
	"syscall"

	"bellwether/controller/machine/wire"
)

// senders lets any number of goroutines send by one socket at the same time.
type senders struct {
	conn syscall.RawConn
	idle sync.Pool // of *sender
}

// sender is the socket for one goroutine.
type sender struct {
	syscall.RawConn
	writer *wire.Writer
	out    [1]wire.Datagram

	write   func(fd uintptr) bool
	control func(fd uintptr) // calls write; made once, since that allocates
}

// Write tries once, without the lock that package net holds during a socket's writes.
func (s *sender) Write(write func(fd uintptr) bool) error {
	s.write = write
	return s.Control(s.control)
}

func newSender(conn syscall.RawConn) *sender {
	s := &sender{RawConn: conn}
	s.control = func(fd uintptr) { s.write(fd) }
	if _, virtual := conn.(wire.VirtualSocket); !virtual {
		conn = s
	}
	s.writer = wire.NewWriter(conn)
	return s
}

// send reports whether the socket took a datagram. It does not wait for room.
func (p *senders) send(d wire.Datagram) bool {
	s, ok := p.idle.Get().(*sender)
	if !ok {
		s = newSender(p.conn)
	}
	defer p.idle.Put(s)
	s.out[0] = d
	n, _ := s.writer.Write(s.out[:], false)
	return n == 1
}
