package front

import (
	"errors"
	"net"
	"net/netip"
	"sync"

	"golang.org/x/net/ipv4"
)

const (
	batch      = 16      // datagrams a system call; each socket holds a buffer for that many
	queueBytes = 8 << 20 // messages that wait for a socket to take them
)

// socket is a UDP socket with the messages that wait to leave by it.
type socket struct {
	*listener
	conn *net.UDPConn
	pc   *ipv4.PacketConn
	wake chan struct{} // holds one element when the goroutine is to write
	done chan struct{}

	mu     sync.Mutex // guards the rest
	queue  []outgoing
	bytes  int
	busy   bool // the queue is being written, or about to be
	closed bool

	// Of the writer.
	msgs  []ipv4.Message
	addrs []net.UDPAddr
	spare []outgoing
}

type outgoing struct {
	raw []byte
	to  netip.AddrPort
}

func newSocket(l *listener, conn *net.UDPConn) *socket {
	s := &socket{
		listener: l, conn: conn, pc: ipv4.NewPacketConn(conn),
		wake: make(chan struct{}, 1), done: make(chan struct{}),
		msgs: make([]ipv4.Message, batch), addrs: make([]net.UDPAddr, batch),
	}
	for i := range s.msgs {
		s.msgs[i].Buffers = make([][]byte, 1)
		s.addrs[i].IP = make(net.IP, 0, net.IPv6len)
		s.msgs[i].Addr = &s.addrs[i]
	}
	return s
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

var errQueueFull = errors.New("socket queue is full")

// send queues raw, which must not change any more.
func (s *socket) send(raw []byte, to netip.AddrPort) error {
	s.mu.Lock()
	if s.bytes+len(raw) > queueBytes {
		s.mu.Unlock()
		return errQueueFull
	}
	s.queue = append(s.queue, outgoing{raw, to})
	s.bytes += len(raw)
	first := !s.busy
	s.busy = true
	s.mu.Unlock()
	if first {
		s.wake <- struct{}{}
	}
	return nil
}

// write sends what waits, until close.
func (s *socket) write() {
	for {
		select {
		case <-s.wake:
			s.flush()
		case <-s.done:
			return
		}
	}
}

// flush sends what waits, many datagrams a system call, until nothing does.
func (s *socket) flush() {
	for {
		s.mu.Lock()
		out := s.queue
		s.queue, s.bytes = s.spare[:0], 0
		s.busy = len(out) > 0
		s.mu.Unlock()
		for rest := out; len(rest) > 0; {
			rest = rest[s.give(rest[:min(len(rest), batch)]):]
		}
		clear(out) // let the messages go
		s.spare = out
		if len(out) == 0 {
			return
		}
	}
}

// give gives messages to the kernel, and returns how many are done with.
func (s *socket) give(out []outgoing) int {
	for i, o := range out {
		s.msgs[i].Buffers[0] = o.raw
		setAddr(&s.addrs[i], o.to)
	}
	sent, err := s.pc.WriteBatch(s.msgs[:len(out)], 0)
	for i := range out {
		s.msgs[i].Buffers[0] = nil
	}
	if err != nil { // the first one cannot be sent; the others may
		if !errors.Is(err, net.ErrClosed) {
			s.count.drop(SendFailed)
		}
		return 1
	}
	s.count.sent.Add(uint64(sent))
	return sent
}

// setAddr puts to into a, whose IP has room for it.
func setAddr(a *net.UDPAddr, to netip.AddrPort) {
	if ip := to.Addr(); ip.Is4() {
		b := ip.As4()
		a.IP = append(a.IP[:0], b[:]...)
	} else {
		b := ip.As16()
		a.IP = append(a.IP[:0], b[:]...)
	}
	a.Port, a.Zone = int(to.Port()), to.Addr().Zone()
}
