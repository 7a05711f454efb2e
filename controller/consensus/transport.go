package consensus

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/raft"

	"bellwether/controller/mesh"
)

// streams carries raft over the mesh.
type streams struct {
	net.Listener
	c    *Controller
	self raft.ServerAddress
}

func (c *Controller) newStreams() *streams {
	self, _ := c.member(c.cfg.Node)
	return &streams{Listener: c.door, c: c, self: raft.ServerAddress(self.Addr)}
}

// address is a member's address as net.Addr.
type address raft.ServerAddress

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) }

// Addr is the configured address, which others can reach even if the mesh
// listens on every address.
func (s *streams) Addr() net.Addr { return address(s.self) }

// ServerAddr gives the configured address, where the log may hold an old one.
func (s *streams) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	m, ok := s.c.member(string(id))
	if !ok {
		return "", fmt.Errorf("node %s is not one of the controllers", id)
	}
	return raft.ServerAddress(m.Addr), nil
}

// Dial implements raft.StreamLayer.
func (s *streams) Dial(addr raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	if addr == s.self { // see appendAlone
		near, far := net.Pipe()
		s.c.door.admit(far)
		return near, nil
	}
	ctx, cancel := context.WithTimeout(s.c.ctx, timeout)
	defer cancel()
	for _, m := range s.c.members() {
		if m.Addr == string(addr) {
			return s.lockstep(s.c.dial(ctx, m.Name, s.c.history().protocol()))
		}
	}
	return nil, fmt.Errorf("%s is not the address of a controller", addr)
}

// dial connects to a member. A refusal of this node's certificate as revoked stops this node.
func (c *Controller) dial(ctx context.Context, node, protocol string) (net.Conn, error) {
	m, ok := c.member(node)
	if !ok {
		return nil, fmt.Errorf("node %s is not one of the controllers", node)
	}
	conn, err := c.cfg.Mesh.Dial(ctx, m.Addr, m.Name, protocol)
	if errors.Is(err, mesh.ErrRevoked) {
		c.oust(ErrRemoved)
	}
	return conn, err
}

// Accept implements raft.StreamLayer.
func (s *streams) Accept() (net.Conn, error) {
	c, err := s.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return ofHistory{c, s.c, s.c.history()}, nil
}

// ofHistory is a connection that ends with a takeover: the old leader may still have it.
type ofHistory struct {
	net.Conn
	c       *Controller
	history history
}

func (o ofHistory) Read(b []byte) (int, error) {
	n, err := o.Conn.Read(b)
	if o.c.history() != o.history {
		return 0, ErrOtherHistory
	}
	return n, err
}

// lockstep has the heartbeats on a new connection take the place of the mesh's pings.
func (s *streams) lockstep(c net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	return s.c.cfg.Mesh.Lockstep(c), nil
}
