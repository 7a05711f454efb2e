package stream

import (
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"syscall"

	"bellwether/media/stream/udp"
)

// ErrNoPorts means that every port of the range is in use.
var ErrNoPorts = errors.New("no free RTP ports")

// Ports hands out UDP ports, an even one for RTP and the next for RTCP. The port that has
// been free longest is taken first, so that late packets of one call do not reach the
// next. It is safe for concurrent use.
type Ports struct {
	loops     *udp.Pool
	addr      netip.Addr
	low, high uint16

	mu    sync.Mutex
	free  []uint16 // even ports, as a queue
	inUse int
}

// NewPorts returns the ports from low to high, inclusive, on a local address. Those that
// other programs hold are skipped. If high is 0 the kernel chooses, for RTP without RTCP.
func NewPorts(loops *udp.Pool, addr netip.Addr, low, high uint16) *Ports {
	p := &Ports{loops: loops, addr: addr.Unmap(), low: low, high: high}
	for port := max(2, int(low)+int(low)%2); port <= int(high); port += 2 {
		p.free = append(p.free, uint16(port))
	}
	return p
}

// Addr returns the local address.
func (p *Ports) Addr() netip.Addr { return p.addr }

// InUse returns how many streams have ports.
func (p *Ports) InUse() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.inUse
}

// Sockets are those of one stream. The embedded one is for RTP.
type Sockets struct {
	*udp.Socket
	RTCP *udp.Socket // nil without a handler

	ports *Ports
	loop  *udp.Loop
	port  uint16 // 0: the kernel's choice
}

// Take opens the sockets of a stream; rtcp may be nil. audio is that of udp.Socket.SetAudio.
// It fails with ErrNoPorts, also if p is nil.
func (p *Ports) Take(audio bool, rtp, rtcp udp.Handler) (*Sockets, error) {
	return p.TakeBeside(nil, audio, rtp, rtcp)
}

// TakeBeside is Take on the loop of another stream of the call, which may be nil.
func (p *Ports) TakeBeside(other *Sockets, audio bool, rtp, rtcp udp.Handler) (*Sockets, error) {
	if p == nil {
		return nil, ErrNoPorts
	}
	var beside *udp.Loop
	if other != nil {
		beside = other.loop
	}
	loop, err := p.loops.Acquire(beside)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoPorts, err)
	}
	s, err := p.take(loop, audio, rtp, rtcp)
	if err != nil {
		p.loops.Release(loop)
	}
	return s, err
}

func (p *Ports) take(loop *udp.Loop, audio bool, rtp, rtcp udp.Handler) (*Sockets, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.high == 0 && rtcp == nil {
		return p.open(loop, 0, audio, rtp, nil)
	}
	for range len(p.free) {
		port := p.free[0]
		if p.free = append(p.free[1:], port); rtcp != nil && port == p.high {
			continue
		}
		s, err := p.open(loop, port, audio, rtp, rtcp)
		if err == nil {
			p.free = p.free[:len(p.free)-1]
		}
		if !errors.Is(err, syscall.EADDRINUSE) {
			return s, err
		}
	}
	return nil, fmt.Errorf("%w from %d to %d", ErrNoPorts, p.low, p.high)
}

func (p *Ports) open(loop *udp.Loop, port uint16, audio bool, rtp, rtcp udp.Handler) (s *Sockets, err error) {
	s = &Sockets{ports: p, loop: loop, port: port}
	if s.Socket, err = loop.Listen(netip.AddrPortFrom(p.addr, port), 0, rtp); err == nil && rtcp != nil {
		if s.RTCP, err = loop.Listen(netip.AddrPortFrom(p.addr, port+1), 0, rtcp); err != nil {
			s.Socket.Close()
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoPorts, err)
	}
	if s.SetAudio(audio); s.RTCP != nil {
		s.RTCP.SetAudio(audio)
	}
	p.inUse++
	return s, nil
}

// Close returns the ports. It may be called once; s may be nil.
func (s *Sockets) Close() {
	if s == nil {
		return
	}
	if s.Socket.Close(); s.RTCP != nil {
		s.RTCP.Close()
	}
	s.ports.loops.Release(s.loop)
	s.ports.mu.Lock()
	defer s.ports.mu.Unlock()
	if s.ports.inUse--; s.port != 0 {
		s.ports.free = append(s.ports.free, s.port)
	}
}
