package front

import (
	"crypto/tls"
	"net"
)

// handshakeConn lets the TLS handshake of an accepted connection compute only during a turn, see
// streams. It has none while it waits for its peer.
type handshakeConn struct {
	net.Conn
	in *inbound // nil outside the handshake, during which only the reader uses the connection
}

func (c *handshakeConn) Read(b []byte) (int, error) {
	if c.in != nil {
		c.in.pass()
		defer c.in.wait()
	}
	return c.Conn.Read(b)
}

func (c *handshakeConn) Write(b []byte) (int, error) {
	if c.in != nil {
		c.in.pass()
	}
	return c.Conn.Write(b)
}

func (in *inbound) tlsHandshake(c *tls.Conn) error {
	if under, ok := c.NetConn().(*handshakeConn); ok {
		under.in = in
		defer func() { under.in = nil }()
		defer in.pass()
	}
	return c.Handshake()
}
