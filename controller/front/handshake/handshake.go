// Package handshake lets only a few TLS handshakes of accepted connections compute at a time.
// The scheduler is fair to goroutines, so thousands of phones that connect at once would leave
// calls and leases a thousandth of the time each.
//
// A handshake has no turn while it waits for its peer, and one that has begun does not wait
// behind those that have not. One that has waited for too long fails, and costs nothing more.
package handshake

import (
	"crypto/tls"
	"net"
	"os"
	"runtime"
	"time"
)

// Turns are those of one process. They are safe for concurrent use.
type Turns struct{ hello, finish chan struct{} }

// NewTurns returns turns for half of the processors.
func NewTurns() Turns {
	n := max(1, runtime.GOMAXPROCS(0)/2)
	return Turns{make(chan struct{}, n), make(chan struct{}, n)}
}

// Server is tls.Server for a connection whose handshake is run by Do.
func Server(c net.Conn, cfg *tls.Config) *tls.Conn { return tls.Server(&conn{Conn: c}, cfg) }

// Do runs the handshake of a connection, which takes no turn after a deadline. One that is not
// from Server needs none.
func (t Turns) Do(c *tls.Conn, deadline time.Time) error {
	if under, ok := c.NetConn().(*conn); ok {
		under.next, under.then, under.deadline = t.hello, t.finish, deadline
		defer func() {
			under.pass()
			under.next, under.then = nil, nil
		}()
	}
	return c.Handshake()
}

// conn has a turn from a read to the next read or write. During the handshake only one
// goroutine uses it, and afterwards its channels are nil.
type conn struct {
	net.Conn
	next, then chan struct{} // for the next turn, and for those after a write
	held       chan struct{}
	deadline   time.Time
}

func (c *conn) pass() {
	if c.held != nil {
		<-c.held
		c.held = nil
	}
}

func (c *conn) Read(b []byte) (int, error) {
	c.pass()
	n, err := c.Conn.Read(b)
	if c.next != nil && err == nil {
		c.next <- struct{}{}
		if c.held = c.next; time.Now().After(c.deadline) {
			return 0, os.ErrDeadlineExceeded
		}
	}
	return n, err
}

func (c *conn) Write(b []byte) (int, error) {
	if c.next != nil {
		c.pass()
		c.next = c.then
	}
	return c.Conn.Write(b)
}
