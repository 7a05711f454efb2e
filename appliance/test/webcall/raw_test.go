//go:build integration || soak

package webcall

import (
	"bufio"
	"crypto/rand"
	"net"
	"net/url"
	"slices"
	"testing"
	"time"

	"bellwether/media/webcall/protocol"
	"bellwether/packaging/soak"
)

// client speaks the protocol over raw TCP.
type client struct {
	net.Conn
	in   *bufio.Reader
	call string
	seq  uint32
}

func connect(t *testing.T, uri string) *client {
	t.Helper()
	u, err := url.Parse(uri)
	must(t, err)
	conn, err := net.Dial("tcp", u.Host)
	must(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	return &client{Conn: conn, in: bufio.NewReader(conn), call: rand.Text()}
}

func (c *client) write(t *testing.T, xml string) {
	t.Helper()
	_, err := c.Write(protocol.AppendFrame(nil, []byte(xml)))
	must(t, err)
}

func (c *client) send(t *testing.T, m protocol.Message) {
	t.Helper()
	c.seq++
	m.Seq, m.Call = c.seq, c.call
	c.write(t, string(m.Append(nil)))
}

// expect returns the next message of a type. Before it only progress and media may come.
func (c *client) expect(t *testing.T, want protocol.Type) protocol.Message {
	t.Helper()
	must(t, c.SetReadDeadline(time.Now().Add(soak.HangTimeout)))
	for {
		b, err := protocol.ReadFrame(c.in)
		if err != nil {
			t.Fatalf("waiting for %s: %v", want, err)
		}
		m, err := protocol.Parse(b)
		must(t, err)
		if m.Type == want {
			return m
		}
		if !slices.Contains([]protocol.Type{protocol.Wait, protocol.Queue, protocol.Media, protocol.Text}, m.Type) {
			t.Fatalf("got %s, want %s", b, want)
		}
	}
}

func (c *client) confirm(t *testing.T) {
	t.Helper()
	c.expect(t, protocol.OK)
	c.send(t, protocol.Message{Type: protocol.ACK})
}
