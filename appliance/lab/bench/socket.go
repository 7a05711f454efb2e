package bench

import (
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"

	"golang.org/x/net/ipv4"
	"golang.org/x/sys/unix"
)

const (
	batch       = 64      // datagrams read or written with one call
	maxDatagram = 4 << 10 // longer than any answer
	buffer      = 8 << 20 // of the socket, where we may have that much
)

// socket sends and receives for all phones. It is bound to one port of every
// loopback address, and each datagram leaves with the address of its phone, so
// each phone has a flow of its own.
type socket struct {
	conn *net.UDPConn
	raw  syscall.RawConn
	pc   *ipv4.PacketConn
	port int
	in   []ipv4.Message
	out  []ipv4.Message // that wait for flush
}

func listen() (*socket, error) {
	conn, err := net.ListenUDP("udp4", nil)
	if err != nil {
		return nil, fmt.Errorf("open the socket of the phones: %w", err)
	}
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("open the socket of the phones: %w", err), conn.Close())
	}
	_ = conn.SetReadBuffer(buffer) // as much as the system allows
	_ = raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, buffer) // root may have more
	})
	s := &socket{conn: conn, raw: raw, pc: ipv4.NewPacketConn(conn), port: conn.LocalAddr().(*net.UDPAddr).Port, in: make([]ipv4.Message, batch)}
	for i := range s.in {
		s.in[i].Buffers = [][]byte{make([]byte, maxDatagram)}
	}
	return s, nil
}

func (s *socket) close() error { return s.conn.Close() }

// source is the control message with which a datagram leaves from an address.
func source(ip net.IP) []byte { return (&ipv4.ControlMessage{Src: ip}).Marshal() }

// send puts a datagram into the batch. b must not change any more.
func (s *socket) send(from []byte, to net.Addr, b []byte) {
	s.out = append(s.out, ipv4.Message{Buffers: [][]byte{b}, OOB: from, Addr: to})
}

// flush sends what waits. A datagram that cannot be sent is lost, as on the way.
func (s *socket) flush() {
	for left := s.out; len(left) > 0; {
		n, err := s.pc.WriteBatch(left[:min(batch, len(left))], 0)
		if err != nil {
			n = max(n, 1)
		}
		left = left[n:]
	}
	clear(s.out)
	s.out = s.out[:0]
}

// wait waits for datagrams, at most for a time. It blocks its thread: the
// runtime's timers would wake it up to a millisecond late.
func (s *socket) wait(limit time.Duration) {
	_ = s.raw.Control(func(fd uintptr) {
		timeout := unix.NsecToTimespec(int64(max(limit, 0)))
		_, _ = unix.Ppoll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, &timeout, nil) // interrupted: the caller looks again
	})
}

// rest lets datagrams gather for less than tooLate. Woken for each of them, the phones would
// take more from a cluster that is overloaded than it takes to refuse them.
func (s *socket) rest() {
	pause := unix.NsecToTimespec(int64(tooLate * 3 / 4))
	_ = unix.Nanosleep(&pause, nil) // interrupted: it was shorter
}

// read gives the datagrams that are there. They are valid until the next read.
func (s *socket) read() []ipv4.Message {
	n, err := s.pc.ReadBatch(s.in, unix.MSG_DONTWAIT)
	if err != nil {
		return nil // there are none
	}
	return s.in[:n]
}
