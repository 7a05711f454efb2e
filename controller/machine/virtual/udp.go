package virtual

import (
	"bytes"
	"cmp"
	"maps"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"bellwether/controller/front/fastpath"
	"bellwether/controller/machine"
	"bellwether/controller/machine/wire"
)

// maxQueued is how many datagrams wait in a socket; more are lost.
const maxQueued = 2048

type udpSocket struct {
	descriptor
	local, remote netip.AddrPort
	queue         []wire.Datagram
	toNext        func([]byte) bool // see Steer
}

// ListenUDP implements machine.Virtual. Every socket behaves as with IP_FREEBIND and
// SO_REUSEADDR: of those at one address, the newest gets the datagrams, unless the one
// before it steers them.
func (p *Process) ListenUDP(at netip.AddrPort) (machine.UDPConn, error) {
	return p.openUDP(at, netip.AddrPort{})
}

// BindUDP implements machine.Virtual.
func (p *Process) BindUDP(at netip.AddrPort) (c machine.UDPConn, err error) {
	ended := p.call(func() {
		if len(p.host.udp[at]) > 0 {
			err = syscall.EADDRINUSE
		} else {
			c = p.addUDP(at, netip.AddrPort{})
		}
	})
	return c, cmp.Or(ended, err)
}

func (p *Process) openUDP(local, remote netip.AddrPort) (c machine.UDPConn, err error) {
	ended := p.call(func() {
		if p.host.lacksRoute(remote.Addr()) {
			err = syscall.ENETUNREACH
		} else {
			c = p.addUDP(local, remote)
		}
	})
	return c, cmp.Or(ended, err)
}

func (p *Process) addUDP(local, remote netip.AddrPort) *udpSocket {
	s := &udpSocket{local: p.host.bind(local, remote), remote: remote}
	s.open(p, s)
	p.host.udp[s.local] = append(p.host.udp[s.local], s)
	return s
}

// BoundUDP returns the addresses of the host's UDP sockets, sorted.
func (h *Host) BoundUDP() []netip.AddrPort {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	return slices.SortedFunc(maps.Keys(h.udp), netip.AddrPort.Compare)
}

func (s *udpSocket) close() {
	s.descriptor.close()
	bound := s.p.host.udp
	bound[s.local] = slices.DeleteFunc(bound[s.local], func(o *udpSocket) bool { return o == s })
	if len(bound[s.local]) == 0 {
		delete(bound, s.local)
	}
}

func (s *udpSocket) WriteToUDPAddrPort(b []byte, to netip.AddrPort) (int, error) {
	n, from := s.p.net, s.p.host
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case s.closed:
		return 0, net.ErrClosed
	case s.p.frozen():
		return len(b), nil
	case !from.has(s.local.Addr()), from.lacksRoute(to.Addr()):
		return 0, syscall.ENETUNREACH
	}
	n.Tap(s.local, to, b)
	source, to, passes := n.translate(s.local, to)
	if !passes {
		return len(b), nil
	}
	h := n.route(from, to.Addr())
	for again := h != nil && !h.blocks(h.filter.UDP, from, to.Port()); again; again = h != from && n.chance(n.impairment.Duplicate) {
		d := wire.Datagram{Bytes: bytes.Clone(b), Peer: source}
		n.after(h.inOrder(from, n.delay(from, h, to.Addr())), func() { h.receive(d, to) })
	}
	return len(b), nil
}

// inOrder lengthens the delay of a datagram that would arrive with the last one from a host, since
// timers of the same instant fire in any order.
func (h *Host) inOrder(from *Host, delay time.Duration) time.Duration {
	due := time.Now().Add(delay)
	if last := h.lastDue[from]; delay > 0 && !due.After(last) && last.Sub(due) < time.Microsecond {
		due = last.Add(time.Nanosecond)
	}
	h.lastDue[from] = due
	return time.Until(due)
}

func (h *Host) receive(d wire.Datagram, at netip.AddrPort) {
	bound := h.udp[at]
	if len(bound) == 0 {
		return
	}
	s := bound[len(bound)-1]
	if before := bound[max(len(bound)-2, 0)]; s.toNext == nil && before.toNext != nil {
		if before.toNext(d.Bytes) {
			s.p.net.Steered.Add(1)
		} else {
			s = before
		}
	}
	if len(s.queue) < maxQueued {
		s.queue = append(s.queue, d)
		s.readable.Broadcast()
	}
}

// Steer implements fastpath.VirtualGroup.
func (s *udpSocket) Steer(match func([]byte) bool) {
	s.p.net.mu.Lock()
	defer s.p.net.mu.Unlock()
	s.toNext = match
}

func (s *udpSocket) ReadBatch(batch []wire.Datagram) (int, error) {
	s.p.net.mu.Lock()
	defer s.p.net.mu.Unlock()
	if err := s.await(func() bool { return len(s.queue) > 0 }); err != nil {
		return 0, err
	}
	n := copy(batch, s.queue)
	s.queue = slices.Delete(s.queue, 0, n)
	return n, nil
}

func (s *udpSocket) WriteBatch(batch []wire.Datagram) (int, error) {
	for i, d := range batch {
		if _, err := s.WriteToUDPAddrPort(d.Bytes, d.Peer); err != nil {
			if i > 0 {
				err = nil // the next call reports it, as with sendmmsg(2)
			}
			return i, err
		}
	}
	return len(batch), nil
}

func (s *udpSocket) ReadFromUDPAddrPort(b []byte) (int, netip.AddrPort, error) {
	var one [1]wire.Datagram
	_, err := s.ReadBatch(one[:])
	return copy(b, one[0].Bytes), one[0].Peer, err
}

func (s *udpSocket) Read(b []byte) (int, error) {
	n, _, err := s.ReadFromUDPAddrPort(b)
	return n, err
}

func (s *udpSocket) Write(b []byte) (int, error) { return s.WriteToUDPAddrPort(b, s.remote) }
func (s *udpSocket) LocalAddr() net.Addr         { return net.UDPAddrFromAddrPort(s.local) }
func (s *udpSocket) RemoteAddr() net.Addr        { return net.UDPAddrFromAddrPort(s.remote) }

func (s *udpSocket) SyscallConn() (syscall.RawConn, error) {
	return struct {
		noFD
		wire.VirtualSocket
		fastpath.VirtualGroup
	}{VirtualSocket: s, VirtualGroup: s}, nil
}
