package consensus

import (
	"fmt"
	"net"
	"sync"

	"bellwether/controller/mesh"
)

// door is the listener of Raft's protocol. Until it is opened, the port takes
// no connections of that protocol: Raft must not hear of votes and entries.
type door struct {
	mesh   *mesh.Mesh
	conns  chan net.Conn
	closed chan struct{}

	mu sync.Mutex
	l  net.Listener // nil until it is open
}

func newDoor(m *mesh.Mesh) *door {
	return &door{mesh: m, conns: make(chan net.Conn), closed: make(chan struct{})}
}

// open takes connections of a protocol, in place of the one before.
func (d *door) open(protocol string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.isClosed() {
		return
	}
	if d.l != nil {
		_ = d.l.Close() // never fails
	}
	d.l = d.mesh.Handle(protocol)
	go func(l net.Listener) {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			d.admit(d.mesh.Heartbeats(conn))
		}
	}(d.l)
}

func (d *door) admit(conn net.Conn) {
	select {
	case d.conns <- conn:
	case <-d.closed:
		_ = conn.Close()
	}
}

func (d *door) isClosed() bool {
	select {
	case <-d.closed:
		return true
	default:
		return false
	}
}

func (d *door) Accept() (net.Conn, error) {
	select {
	case conn := <-d.conns:
		return conn, nil
	case <-d.closed:
		return nil, fmt.Errorf("accept %s: %w", RaftProtocol, mesh.ErrClosed)
	}
}

func (d *door) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.isClosed() {
		return nil
	}
	close(d.closed)
	if d.l != nil {
		return d.l.Close()
	}
	return nil
}

// Addr is not used: see streams.Addr.
func (d *door) Addr() net.Addr { return d.mesh.Addr() }
