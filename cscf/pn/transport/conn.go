package transport

import (
	"container/list"
	"errors"
	"math/rand/v2"
	"net"
	"time"

	"bellwether/controller/front/handshake"
	"bellwether/cscf/sipmsg"
)

const (
	// maxStrangers is how many connections without a registration are kept; one more ends the oldest.
	maxStrangers     = 4096
	maxPerSource     = 2048 // connections of one address
	maxUnsent        = 64   // messages; a phone that reads no more is disconnected
	writeTimeout     = 10 * time.Second
	handshakeTimeout = 20 * time.Second
)

// conn is a phone's connection.
type conn struct {
	tcp    net.Conn
	framed bool          // by WebSocket
	unsent chan []byte   // capacity maxUnsent
	place  *list.Element // among the strangers, or last there
}

// enqueue queues a message. sockets.mu is held.
func (c *conn) enqueue(raw []byte) bool {
	if c.framed {
		raw = webSocketFrame(raw)
	}
	return c.enqueueBytes(raw)
}

func (c *conn) enqueueBytes(raw []byte) bool {
	select {
	case c.unsent <- raw:
		return true
	default:
		_ = c.tcp.Close()
		return false
	}
}

// addStranger makes a connection one that may be closed for a newer one. s.mu is held.
func (s *Sockets) addStranger(c *conn) {
	if c.place = s.strangers.PushBack(c); s.strangers.Len() > maxStrangers {
		_ = s.strangers.Remove(s.strangers.Front()).(*conn).tcp.Close()
	}
}

func (s *Sockets) accept(t sipmsg.Transport, l net.Listener) {
	for {
		tcp, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // no descriptor is left
			<-time.After(100 * time.Millisecond)
			continue
		}
		f := sipmsg.Flow{Transport: t, Remote: unmapped(tcp.RemoteAddr().(*net.TCPAddr).AddrPort()), Conn: rand.Uint64() | 1}
		c := &conn{tcp: tcp, framed: t.WebSocket(), unsent: make(chan []byte, maxUnsent)}
		s.mu.Lock()
		if s.conns == nil || s.bySource[f.Remote.Addr()] == maxPerSource || !s.guard.Connect(f.Remote.Addr(), time.Now()).Passes() {
			_ = tcp.Close()
		} else {
			s.conns[f.Conn] = c
			s.bySource[f.Remote.Addr()]++
			s.addStranger(c)
			s.wg.Go(func() { s.serveConn(f, c) })
		}
		s.mu.Unlock()
	}
}

func (s *Sockets) serveConn(f sipmsg.Flow, c *conn) {
	stream := c.tcp
	if f.Transport.Secure() {
		secured := handshake.Server(c.tcp, s.cfg.TLS)
		stream, _ = secured, s.handshakes.Do(secured, time.Now().Add(handshakeTimeout)) // the first read returns its error
	}
	s.wg.Go(func() {
		for raw := range c.unsent {
			_ = stream.SetWriteDeadline(time.Now().Add(writeTimeout)) // if this fails, so does the write
			if _, err := stream.Write(raw); err != nil {
				break
			}
		}
		_ = c.tcp.Close()
	})
	if c.framed {
		s.readWebSocket(f, c, stream)
	} else {
		s.readStream(f, stream)
	}
	s.mu.Lock()
	delete(s.conns, f.Conn)
	delete(s.flows, f)
	if s.bySource[f.Remote.Addr()]--; s.bySource[f.Remote.Addr()] == 0 {
		delete(s.bySource, f.Remote.Addr())
	}
	s.strangers.Remove(c.place)
	close(c.unsent)
	s.mu.Unlock()
	s.cfg.Closed(f)
}

func (s *Sockets) readStream(f sipmsg.Flow, stream net.Conn) {
	var framer sipmsg.Framer
	for buf := make([]byte, 4096); ; {
		switch unit, raw, err := framer.Next(); {
		case err != nil:
			return
		case unit == sipmsg.Whole:
			s.receive(f, raw)
		case unit == sipmsg.Ping:
			s.Send(f, []byte("\r\n"))
		default:
			n, err := stream.Read(buf)
			if err != nil {
				return
			}
			framer.Push(buf[:n])
		}
	}
}

// IsOpen reports whether the connection of a flow is.
func (s *Sockets) IsOpen(conn uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.conns[conn] != nil
}
