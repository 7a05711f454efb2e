package ringdemo

import (
	"context"
	"net"
	"sync/atomic"

	"bellwether/ha/chord/overlay"
)

// wan is the way from one PN to the others. While it is down it drops their links' data in
// silence, as a firewall would, which needs root.
type wan struct{ down atomic.Bool }

// carry has the links of a PN go through the WAN.
func (w *wan) carry(cfg *overlay.Config) {
	dial := cfg.Dial
	cfg.Listener = wanListener{cfg.Listener, w}
	cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		return w.wrap(dial(ctx, network, address))
	}
}

func (w *wan) wrap(c net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	return &wanConn{Conn: c, wan: w}, nil
}

type wanListener struct {
	net.Listener
	wan *wan
}

func (l wanListener) Accept() (net.Conn, error) { return l.wan.wrap(l.Listener.Accept()) }

// wanConn stays silent once it has lost data.
type wanConn struct {
	net.Conn
	wan  *wan
	lost atomic.Bool
}

func (c *wanConn) drops() bool {
	if c.wan.down.Load() {
		c.lost.Store(true)
	}
	return c.lost.Load()
}

func (c *wanConn) Read(b []byte) (int, error) {
	for {
		if n, err := c.Conn.Read(b); n == 0 || !c.drops() {
			return n, err
		}
	}
}

func (c *wanConn) Write(b []byte) (int, error) {
	if c.drops() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}
