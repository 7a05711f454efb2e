//go:build soak

package diameter

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"bellwether/packaging/soak"
)

// faultyListener accepts TCP connections whose writes a test can replace by a fault.
type faultyListener struct {
	net.Listener
	fault atomic.Pointer[func(*net.TCPConn)]
}

type faultyConn struct {
	net.Conn
	listener *faultyListener
}

func (l *faultyListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return faultyConn{c, l}, err
}

func (c faultyConn) Write(b []byte) (int, error) {
	if fault := c.listener.fault.Load(); fault != nil {
		(*fault)(c.Conn.(*net.TCPConn))
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func serveTCP(t *testing.T, host string) (*faultyListener, Peer) {
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l, id := &faultyListener{Listener: socket}, Identity{host, "test"}
	n := NewNode(Config{
		Identity: id, Application: testApplication,
		Peers:  []Peer{{Host: "cscf", Accept: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}, Commands: []Command{LocationInfo}}},
		Handle: func(_ context.Context, _ string, m *Message) *Message { return id.Answer(m, Success) },
	})
	var wg sync.WaitGroup
	wg.Go(func() { n.Serve(t.Context(), l) })
	t.Cleanup(wg.Wait)
	return l, Peer{Host: host, Connect: []string{l.Addr().String()}}
}

// RFC 6733 (§5.5.4): Over TCP, another peer answers a pending request within 1 s of a lost
// connection, and within 5 s of silence.
func TestFailoverInRealTime(t *testing.T) {
	for _, c := range []struct {
		name  string
		fault func(*net.TCPConn)
		limit time.Duration
	}{
		{"the connection is closed", func(c *net.TCPConn) { _ = c.Close() }, time.Second},
		{"the connection is reset", func(c *net.TCPConn) { _, _ = c.SetLinger(0), c.Close() }, time.Second},
		{"the peer is silent", func(*net.TCPConn) {}, 5 * time.Second},
	} {
		t.Run(c.name, func(t *testing.T) {
			l, one := serveTCP(t, "hss1")
			_, two := serveTCP(t, "hss2")
			client := NewNode(Config{
				Identity: Identity{"cscf", "test"}, Application: testApplication, Peers: []Peer{one, two},
				Dial: func(ctx context.Context, address string) (net.Conn, error) {
					return new(net.Dialer).DialContext(ctx, "tcp", address)
				},
			})
			t.Cleanup(client.Connect(t.Context()))
			for _, host := range []string{"hss2", "hss1"} {
				if _, err := client.Request(t.Context(), []string{host}, lir()); err != nil {
					t.Fatal(err)
				}
			}
			began := time.Now()
			l.fault.Store(&c.fault)
			wantAnswer(t, client, "hss2", soak.Timeout(c.limit))
			t.Logf("answered after %v", time.Since(began))
		})
	}
}
