package transport

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"time"

	"bellwether/controller/front/guard"
	"bellwether/controller/front/websocket"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/sipmsg"
)

// firstMessageTimeout is how long a WebSocket may take for its handshakes and its first message.
const firstMessageTimeout = 10 * time.Second

// transports lists those for which the PN accepts connections.
func (c Config) transports() []sipmsg.Transport {
	all := []sipmsg.Transport{sipmsg.TCP}
	if c.TLS != nil {
		all = append(all, sipmsg.TLS)
	}
	if c.WSPort != 0 {
		all = append(all, sipmsg.WS)
	}
	if c.WSSPort != 0 && c.TLS != nil {
		all = append(all, sipmsg.WSS)
	}
	return all
}

// at returns the address of a transport, given that of UDP.
func (c Config) at(t sipmsg.Transport, sip netip.AddrPort) netip.AddrPort {
	switch t {
	case sipmsg.WS:
		return netip.AddrPortFrom(sip.Addr(), c.WSPort)
	case sipmsg.WSS:
		return netip.AddrPortFrom(sip.Addr(), c.WSSPort)
	}
	return t.At(sip)
}

// readWebSocket is readStream for a connection on which each message is one of SIP (RFC 7118 §5),
// or a keep-alive (§6).
func (s *Sockets) readWebSocket(f sipmsg.Flow, c *conn, stream net.Conn) {
	var ws websocket.Server
	var answers []byte                                          // collected, so that a run of pings takes one place in the queue
	_ = stream.SetDeadline(time.Now().Add(firstMessageTimeout)) // if this fails, so does the read
	for buf := make([]byte, 4096); ; {
		raw, err := ws.Next()
		answers = append(answers, ws.Output()...)
		if raw != nil && len(bytes.TrimLeft(raw, "\r\n")) == 0 {
			if string(raw) == "\r\n\r\n" {
				answers = websocket.AppendMessage(answers, []byte("\r\n"))
			}
			continue
		}
		if err != nil && !errors.Is(err, websocket.ErrClosed) && !s.guard.Charge(guard.Source{Addr: f.Remote.Addr()}, guard.Malformed, time.Now()) {
			return
		}
		if len(answers) > 0 {
			c.enqueueBytes(answers) // only this goroutine closes the queue
			answers = nil
		}
		switch {
		case err != nil:
			discardFor(stream, time.Second)
			return
		case raw != nil:
			_ = stream.SetReadDeadline(time.Time{})
			s.receive(f, raw)
			continue
		}
		n, err := stream.Read(buf)
		if plain, ok := errors.AsType[tls.RecordHeaderError](err); ok && plain.Conn != nil {
			_, _ = plain.Conn.Write(websocket.NeedsTLS()) // the connection ends either way
		}
		if err != nil {
			return
		}
		ws.Push(buf[:n])
	}
}

// discardFor reads what a client still sends, since a close with unread bytes would reset the
// connection and lose its last answer.
func discardFor(stream net.Conn, d time.Duration) {
	_ = stream.SetReadDeadline(time.Now().Add(d)) // if this fails, so does the read
	_, _ = io.Copy(io.Discard, stream)
}

// webSocketFrame returns a message as a browser is to get it.
func webSocketFrame(raw []byte) []byte {
	if bytes.HasPrefix(raw, []byte("SIP/2.0 401 ")) || bytes.HasPrefix(raw, []byte("SIP/2.0 407 ")) {
		if m, err := sipmsg.Parse(raw); err == nil { // the challenge may be another PN's
			digest.EndWithMD5(m, sipmsg.WWWAuthenticate, sipmsg.Flow{Transport: sipmsg.WS})
			digest.EndWithMD5(m, sipmsg.ProxyAuthenticate, sipmsg.Flow{Transport: sipmsg.WS})
			raw = m.Bytes()
		}
	}
	return websocket.AppendMessage(nil, raw)
}
