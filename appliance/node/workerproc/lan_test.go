package workerproc

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"

	"bellwether/controller/link"
	"bellwether/cscf/sipmsg"
)

// lan is the network between nodes, for datagrams, inside a bubble.
type lan struct {
	mu      sync.Mutex
	sockets map[netip.AddrPort]*port
	cut     map[string]bool // nodes whose worker process is cut off
	entry   func(from, to netip.AddrPort, raw []byte)
	seen    []string // "port > port what", of each datagram that a worker process sent
}

// port is a socket of a node's worker process.
type port struct {
	*lan
	node   string
	at     netip.AddrPort
	in     chan datagram
	closed chan struct{}
	once   sync.Once
}

type datagram struct {
	raw  []byte
	from netip.AddrPort
}

func newLAN() *lan { return &lan{sockets: map[netip.AddrPort]*port{}, cut: map[string]bool{}} }

// of gives a node's worker process its sockets.
func (l *lan) of(node string) func(netip.AddrPort) (datagrams, error) {
	return func(at netip.AddrPort) (datagrams, error) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.sockets[at] != nil {
			return nil, fmt.Errorf("%s is in use", at)
		}
		p := &port{lan: l, node: node, at: at, in: make(chan datagram, 1000), closed: make(chan struct{})}
		l.sockets[at] = p
		return p, nil
	}
}

func (p *port) Read(buf []byte) (int, netip.AddrPort, error) {
	select {
	case d := <-p.in:
		return copy(buf, d.raw), d.from, nil
	case <-p.closed:
		return 0, netip.AddrPort{}, net.ErrClosed
	}
}

func (p *port) Write(raw []byte, to netip.AddrPort) bool {
	p.mu.Lock()
	cut := p.cut[p.node]
	m, err := sipmsg.Parse(raw)
	if err == nil {
		what := m.Method()
		if !m.IsRequest() {
			what = fmt.Sprint(m.Status())
		}
		p.seen = append(p.seen, fmt.Sprintf("%d > %d %s", p.at.Port(), to.Port(), what))
	}
	p.mu.Unlock()
	if !cut && !p.deliver(p.at, to, raw) && p.entry != nil {
		p.entry(p.at, to, bytes.Clone(raw))
	}
	return true
}

func (p *port) Close() error {
	p.once.Do(func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.sockets, p.at)
		close(p.closed)
	})
	return nil
}

// deliver brings a datagram to a socket of a worker process; false if there is none.
func (l *lan) deliver(from, to netip.AddrPort, raw []byte) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	p := l.sockets[to]
	if p != nil && !l.cut[p.node] {
		p.in <- datagram{bytes.Clone(raw), from}
	}
	return p != nil
}

// sever cuts the worker process of a node off, or ends that.
func (l *lan) sever(node string, cut bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cut[node] = cut
}

// took returns what worker processes sent by their own sockets since it was asked
// last, without repetitions.
func (l *lan) took() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []string
	for _, s := range l.seen {
		if !slices.Contains(out, s) {
			out = append(out, s)
		}
	}
	l.seen = nil
	return out
}

// arrives is what fronts do with a datagram of a worker process.
func (c *two) arrives(from, to netip.AddrPort, raw []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, ok := link.NewSeals(clusterID, c.st.Secret()).Open(raw)
	if g, _ := c.st.Group(s.From); !ok || s.Epoch < g.Epoch {
		return
	}
	for n := range c.st.Nodes() {
		if n.Service == to.Addr() {
			s.Flow = sipmsg.Flow{Node: n.Name, Transport: sipmsg.UDP, Local: to, Remote: from}
			c.hubs[n.Name].toGroup(&s)
		}
	}
}
