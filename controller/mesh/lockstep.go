package mesh

import (
	"crypto/tls"
	"net"
	"sync/atomic"
	"time"
)

// Lockstep wraps a connection of Dial on which the peer only responds to requests, as
// in Raft. A response shows that both directions work, and so takes the place of a ping.
// The peer learns no such thing from a request, which may be pipelined. A connection that
// may be relayed shows nothing about the direct way, and is returned as it is.
func (m *Mesh) Lockstep(c net.Conn) net.Conn {
	if w := m.directWay(c); w != nil {
		return &lockstep{Conn: c, way: w}
	}
	return c
}

// directWay returns the way to the peer of c, or nil unless c is known to be direct.
func (m *Mesh) directWay(c net.Conn) *way {
	if conn, ok := c.(*tls.Conn); ok {
		if t, ok := conn.NetConn().(*tracked); ok && t.hop == PeerNode(c) {
			return m.ways()[t.hop]
		}
	}
	return nil
}

type lockstep struct {
	net.Conn
	way   *way
	wrote atomic.Int64 // time of the first write since the last read, on the way's clock; 0: none
}

func (c *lockstep) Write(p []byte) (int, error) {
	c.way.use()
	c.wrote.CompareAndSwap(0, int64(c.way.clock()))
	return c.Conn.Write(p)
}

func (c *lockstep) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.way.delivered(time.Duration(c.wrote.Swap(0)))
	}
	return n, err
}

// delivered notes that the member got something other than a ping, which was sent to it
// directly at the given time; 0: nothing was.
func (w *way) delivered(sent time.Duration) {
	if sent == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.choice.delivered(sent, w.clock())
}

// Heartbeats wraps an accepted connection whose heartbeats are reported to Heartbeat.
func (m *Mesh) Heartbeats(c net.Conn) net.Conn {
	if w := m.ways()[PeerNode(c)]; w != nil && m.directWay(c) == nil {
		return &maybeRelayed{Conn: c, way: w}
	}
	return c
}

// Heartbeat takes the place of a ping. It reports a heartbeat from a node that sends the
// next one only when it has the response, or after a timeout.
func (m *Mesh) Heartbeat(node string) {
	if w := m.ways()[node]; w != nil {
		w.use()
		w.mu.Lock()
		defer w.mu.Unlock()
		w.choice.heartbeat(w.clock())
	}
}

type maybeRelayed struct {
	net.Conn
	way *way
}

func (c *maybeRelayed) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.way.mu.Lock()
	defer c.way.mu.Unlock()
	c.way.choice.indirect = c.way.clock()
	return n, err
}
