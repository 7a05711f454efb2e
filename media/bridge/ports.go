package bridge

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"syscall"
)

// Ports hands out pairs of UDP ports, the even one for RTP and the next for
// RTCP. The pair that has been free longest is taken first, so that late
// packets of one call do not reach the next. It is safe for concurrent use.
type Ports struct {
	addr netip.Addr

	mu    sync.Mutex
	free  []uint16 // even ports, as a queue
	inUse int
}

// NewPorts returns the pairs from low to high, inclusive, on a local address.
// Ports that other programs hold are skipped.
func NewPorts(addr netip.Addr, low, high uint16) *Ports {
	p := &Ports{addr: addr.Unmap()}
	for port := max(2, int(low)+int(low)%2); port < int(high); port += 2 {
		p.free = append(p.free, uint16(port))
	}
	return p
}

// InUse returns how many pairs are taken: one for a call, two with video.
func (p *Ports) InUse() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.inUse
}

// sockets is a pair that is taken.
type sockets struct {
	ports     *Ports
	port      uint16
	rtp, rtcp *net.UDPConn
}

func (p *Ports) take() (*sockets, error) {
	if p == nil {
		return nil, ErrNoPorts
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for range len(p.free) {
		s := &sockets{ports: p, port: p.free[0]}
		p.free = p.free[1:]
		var err error
		if s.rtp, err = p.listen(s.port); err == nil {
			if s.rtcp, err = p.listen(s.port + 1); err == nil {
				p.inUse++
				return s, nil
			}
			_ = s.rtp.Close()
		}
		p.free = append(p.free, s.port)
		if !errors.Is(err, syscall.EADDRINUSE) {
			return nil, fmt.Errorf("%w: %w", ErrNoPorts, err)
		}
	}
	return nil, ErrNoPorts
}

// listen opens a socket without SO_BROADCAST, which package net sets. Only the
// kernel knows the broadcast addresses of the subnets.
func (p *Ports) listen(port uint16) (*net.UDPConn, error) {
	network := "udp4"
	if p.addr.Is6() {
		network = "udp6"
	}
	conn, err := net.ListenUDP(network, net.UDPAddrFromAddrPort(netip.AddrPortFrom(p.addr, port)))
	if err != nil {
		return nil, err
	}
	raw, err := conn.SyscallConn()
	var optionErr error
	if err == nil {
		err = raw.Control(func(fd uintptr) {
			optionErr = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_BROADCAST, 0)
		})
	}
	if err := errors.Join(err, optionErr); err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("disable broadcast: %w", err)
	}
	return conn, nil
}

// close returns the pair; s may be nil.
func (s *sockets) close() {
	if s == nil {
		return
	}
	_ = s.rtp.Close()
	_ = s.rtcp.Close()
	s.ports.mu.Lock()
	defer s.ports.mu.Unlock()
	s.ports.free = append(s.ports.free, s.port)
	s.ports.inUse--
}
