package udp

import (
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"
)

// SharedPort is a port for many peers, with a socket at each loop of a Pool (SO_REUSEPORT).
// The kernel chooses the socket by a hash of the source, so the datagrams of one peer stay in
// order, except at the moment when a loop starts. It is safe for concurrent use.
type SharedPort struct {
	pool   *Pool
	first  *Socket
	buffer int

	// Guarded by pool.mu.
	sockets []*Socket
	turn    int
}

// Listen is Loop.Listen for all loops, also those that start later; they call h concurrently.
// The first socket binds without SO_REUSEPORT, so a port in use is an error, even if
// another SharedPort has it.
func (p *Pool) Listen(addr netip.AddrPort, buffer int, h Handler) (*SharedPort, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.ensureLoop(); err != nil {
		return nil, err
	}
	first, err := p.loops[0].Listen(addr, buffer, h)
	if err != nil {
		return nil, err
	}
	port := &SharedPort{pool: p, first: first, buffer: buffer, sockets: []*Socket{first}}
	for _, l := range p.loops[1:] {
		port.extend(l)
	}
	p.shared = append(p.shared, port)
	return port, nil
}

// extend opens the port at another loop. If that fails, the other sockets get its share.
func (p *SharedPort) extend(l *Loop) {
	p.first.allowReuse()
	if s, err := l.listen(p.first.addr, p.buffer, p.first.handler, true); err == nil {
		p.sockets = append(p.sockets, s)
	}
}

func (s *Socket) allowReuse() {
	_ = unix.SetsockoptInt(s.fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1) // or else the next bind fails
}

// Addr returns the local address.
func (p *SharedPort) Addr() netip.AddrPort { return p.first.addr }

// Sender returns the sockets in turn, so that the peers do not share one send buffer.
// The caller must not close it.
func (p *SharedPort) Sender() *Socket {
	p.pool.mu.Lock()
	defer p.pool.mu.Unlock()
	p.turn = (p.turn + 1) % len(p.sockets)
	return p.sockets[p.turn]
}

// Close frees the port. It may be called again.
func (p *SharedPort) Close() {
	p.pool.mu.Lock()
	defer p.pool.mu.Unlock()
	p.pool.shared = slices.DeleteFunc(p.pool.shared, func(other *SharedPort) bool { return other == p })
	for _, s := range p.sockets {
		s.Close()
	}
}
