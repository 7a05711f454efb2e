package bridge

import (
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"syscall"

	"bellwether/media/udp"
)

// Ports hands out pairs of UDP ports, the even one for RTP and the next for
// RTCP. The pair that has been free longest is taken first, so that late
// packets of one call do not reach the next. It is safe for concurrent use.
type Ports struct {
	loop *udp.Loop
	addr netip.Addr

	mu    sync.Mutex
	free  []uint16 // even ports, as a queue
	inUse int
}

// NewPorts returns the pairs from low to high, inclusive, on a local address.
// Ports that other programs hold are skipped.
func NewPorts(loop *udp.Loop, addr netip.Addr, low, high uint16) *Ports {
	p := &Ports{loop: loop, addr: addr.Unmap()}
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
	rtp, rtcp *udp.Socket
}

func (p *Ports) take(rtp, rtcp udp.Handler) (*sockets, error) {
	if p == nil {
		return nil, ErrNoPorts
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for range len(p.free) {
		s := &sockets{ports: p, port: p.free[0]}
		p.free = p.free[1:]
		var err error
		if s.rtp, err = p.loop.Listen(netip.AddrPortFrom(p.addr, s.port), 0, rtp); err == nil {
			if s.rtcp, err = p.loop.Listen(netip.AddrPortFrom(p.addr, s.port+1), 0, rtcp); err == nil {
				p.inUse++
				return s, nil
			}
			s.rtp.Close()
		}
		p.free = append(p.free, s.port)
		if !errors.Is(err, syscall.EADDRINUSE) {
			return nil, fmt.Errorf("%w: %w", ErrNoPorts, err)
		}
	}
	return nil, ErrNoPorts
}

// close returns the pair; s may be nil.
func (s *sockets) close() {
	if s == nil {
		return
	}
	s.rtp.Close()
	s.rtcp.Close()
	s.ports.mu.Lock()
	defer s.ports.mu.Unlock()
	s.ports.free = append(s.ports.free, s.port)
	s.ports.inUse--
}
