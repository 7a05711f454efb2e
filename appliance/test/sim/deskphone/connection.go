package deskphone

import (
	"bufio"
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

// connection is the one over which a phone has registered, or that it has opened for a large request.
type connection struct {
	conn   net.Conn // nil while it is being opened
	unsent []byte   // waits for that
	dead   bool     // it carries nothing any more, and the phone does not know
	ended  bool     // the phone knows
}

// LoseAt has the phone's connection lose the first message, in either direction, for which loses is
// true, and all that follow.
func (a *Agent) LoseAt(loses func(*sipmsg.Message) bool) { a.locked(func() { a.loses = loses }) }

// LoseNow has the phone's connection, if it has one, lose all further messages. A new one loses none.
func (a *Agent) LoseNow() {
	a.locked(func() {
		if a.loses = nil; a.tcp != nil {
			a.tcp.dead = true
		}
	})
}

// HasDeadConnection reports whether nothing has told the phone yet that its connection is lost.
func (a *Agent) HasDeadConnection() (has bool) {
	a.locked(func() { has = a.tcp != nil && a.tcp.dead })
	return has
}

// lostOn reports whether a connection, which may be nil, loses a message.
func (a *Agent) lostOn(c *connection, m *sipmsg.Message) bool {
	if c != nil && !c.dead && a.loses != nil {
		c.dead = a.loses(m)
	}
	return c != nil && c.dead
}

func viaTCP(m *sipmsg.Message) bool {
	via, _ := m.TopVia()
	return via.Transport == "TCP"
}

// write sends a request by the transport of its Via.
func (a *Agent) write(m *sipmsg.Message) {
	if !viaTCP(m) {
		a.writeDatagram(m, a.cfg.Server)
		return
	}
	if a.tcp == nil && a.udp != nil {
		a.tcp = &connection{}
		go a.connectOnce(a.tcp)
	}
	a.writeStream(m, a.tcp)
}

func (a *Agent) writeResponse(s *server, m *sipmsg.Message, to netip.AddrPort) {
	switch {
	case s.over == nil:
		a.writeDatagram(m, to)
	case a.habits.Has("lazy") && s.over.ended && m.Status()/100 == 2 && s.request.Method() == "INVITE":
		s.over = &connection{dead: true}
		once := &connection{}
		a.writeStream(m, once)
		go a.connectOnce(once)
	case a.habits.Has("tied"):
		a.writeStream(m, s.over)
	default:
		a.writeStream(m, a.tcp)
	}
}

func (a *Agent) writeDatagram(m *sipmsg.Message, to netip.AddrPort) {
	a.cfg.Trace(a.cfg.Name, true, m)
	_, _ = a.udp.WriteToUDPAddrPort(m.Bytes(), to) // it is sent again
}

// writeStream sends nothing if c is nil.
func (a *Agent) writeStream(m *sipmsg.Message, c *connection) {
	if c == nil || a.lostOn(c, m) {
		return
	}
	a.cfg.Trace(a.cfg.Name, true, m)
	if c.conn == nil {
		c.unsent = append(c.unsent, m.Bytes()...)
		return
	}
	_, _ = c.conn.Write(m.Bytes()) // the reader finds it broken
}

// dialServer tries until it has a connection. It returns nil once the phone is off.
func (a *Agent) dialServer() net.Conn {
	for {
		conn, err := a.cfg.Machine.Dial(context.Background(), net.Dialer{}, "tcp", a.cfg.Server.String())
		if err == nil {
			return conn
		}
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// connect keeps a connection to the server. Over a new one the phone registers, and sends again
// what has had no response.
func (a *Agent) connect() {
	for conn := a.dialServer(); conn != nil; conn = a.dialServer() {
		c := &connection{conn: conn}
		a.locked(func() {
			a.tcp, a.addr = c, conn.LocalAddr().(*net.TCPAddr).AddrPort()
			pending := a.unanswered()
			a.register(func() {
				for _, waiting := range pending {
					a.transmit(waiting)
				}
			})
		})
		a.readStream(c)
		a.locked(func() { a.disconnect(c) })
		if time.Sleep(100 * time.Millisecond); a.habits.Has("lazy") {
			time.Sleep(time.Minute)
		}
	}
}

// connectOnce opens the connection for a large request. At its end the phone sends again what has
// had no response.
func (a *Agent) connectOnce(c *connection) {
	conn := a.dialServer()
	if conn == nil {
		return
	}
	a.locked(func() {
		c.conn = conn
		_, _ = conn.Write(c.unsent) // the reader finds it broken
	})
	a.readStream(c)
	a.locked(func() {
		a.disconnect(c)
		for _, waiting := range a.unanswered() {
			if waiting.over == c {
				a.transmit(waiting)
			}
		}
	})
}

// disconnect takes the end of a connection. A phone that is "tied" gives up the requests that it has
// sent over it, and the calls that ring there.
func (a *Agent) disconnect(c *connection) {
	_ = c.conn.Close() // it has broken
	if c.dead, c.ended = true, true; a.tcp == c {
		a.tcp = nil
	}
	if !a.habits.Has("tied") {
		return
	}
	for key, open := range maps.Clone(a.clients) {
		if open.over == c && !open.final {
			delete(a.clients, key)
			open.final = true
			open.handle(open.request.Response(503, "", newID()))
		}
	}
	for _, l := range slices.Clone(a.lines) {
		if l.state == ringing && l.incoming.over == c {
			l.end()
		}
	}
	maps.DeleteFunc(a.servers, func(_ string, s *server) bool {
		awaitsACK := s.request.Method() == "INVITE" && s.response.Status() >= 200 && !s.acknowledged
		return s.over == c && !awaitsACK
	})
}

func (a *Agent) readStream(c *connection) {
	r := bufio.NewReader(c.conn)
	var head []byte
	for length := 0; ; {
		text, err := r.ReadString('\n')
		if err != nil {
			return
		}
		if name, value, _ := strings.Cut(text, ":"); strings.EqualFold(name, "Content-Length") || name == "l" {
			length, _ = strconv.Atoi(strings.TrimSpace(value)) // else the message is not parsed
		}
		if text != "\r\n" || len(head) > 0 {
			head = append(head, text...)
		}
		if text != "\r\n" || len(head) == 0 {
			continue
		}
		body := make([]byte, length)
		if _, err := io.ReadFull(r, body); err != nil {
			return
		}
		a.locked(func() { a.receive(append(head, body...), a.cfg.Server, c) })
		head, length = nil, 0
	}
}
