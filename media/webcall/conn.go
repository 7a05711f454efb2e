package webcall

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"
	"golang.org/x/time/rate"

	"bellwether/media/webcall/protocol"
)

const (
	silenceTimeout = 60 * time.Second
	writeTimeout   = 10 * time.Second
	closeTimeout   = 2 * time.Second // for the peer to read the last message
	maxFaults      = 16              // of a connection, which is then closed
	maxUnsent      = 128             // messages; a page that reads no more is disconnected
	maxUnsentAudio = 15              // frames; later ones are dropped
	messageRate    = 150             // per second; a faster page is read more slowly
)

// pageHidden is the code with which the widget closes its WebSocket at pagehide.
const pageHidden websocket.StatusCode = 4001

// transport carries whole messages.
type transport interface {
	// read returns a message. After a *protocol.Fault the transport is unusable.
	read() ([]byte, error)
	write(message []byte) error
	// shutdown tells the peer that nothing follows.
	shutdown()
}

// rawTransport frames messages by their length.
type rawTransport struct {
	s *socket
	r *bufio.Reader
}

func (t rawTransport) read() ([]byte, error) { return protocol.ReadFrame(t.r) }

func (t rawTransport) write(message []byte) error {
	_, err := t.s.Write(protocol.AppendFrame(nil, message))
	return err
}

func (t rawTransport) shutdown() {
	if tcp, ok := t.s.tcp.(interface{ CloseWrite() error }); ok {
		_ = tcp.CloseWrite()
	}
}

type webSocket struct{ *websocket.Conn }

func (t webSocket) read() ([]byte, error) {
	kind, r, err := t.Reader(context.Background())
	if err != nil {
		return nil, err
	}
	message, err := io.ReadAll(io.LimitReader(r, protocol.MaxSize+1))
	switch {
	case len(message) > protocol.MaxSize:
		return nil, &protocol.Fault{Code: 413, Reason: fmt.Sprintf("the message has more than %d bytes", protocol.MaxSize)}
	case err == nil && kind != websocket.MessageText:
		return nil, &protocol.Fault{Code: 400, Reason: "the WebSocket message is binary, not text"}
	}
	return message, err
}

func (t webSocket) write(message []byte) error {
	return t.Write(context.Background(), websocket.MessageText, message)
}

func (t webSocket) shutdown() { _ = t.Close(websocket.StatusNormalClosure, "") }

// conn is the connection of a page.
type conn struct {
	socket    *socket
	transport transport
	raw       bool
	address   netip.Addr // of the visitor
	foreign   string     // the page's origin, if that may not call

	session  atomic.Pointer[session] // nil until a call is attached
	heard    atomic.Int64            // when the page has last sent something, in Unix nanoseconds
	faults   int                     // of the reader
	rejected *refusal                // likewise
	beacon   time.Time               // the last POST /pagehide; of the session's events

	mu     sync.Mutex
	call   string // the page's name for the call
	seq    uint32
	unsent chan []byte // capacity maxUnsent; closed with closed
	closed bool
}

func newConn(s *socket, t transport, address netip.Addr) *conn {
	_, raw := t.(rawTransport)
	return &conn{socket: s, transport: t, raw: raw, address: address, unsent: make(chan []byte, maxUnsent)}
}

// send queues a message. It does not block.
func (c *conn) send(m protocol.Message) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || m.Frame != nil && len(c.unsent) >= maxUnsentAudio {
		return
	}
	if m.Type != protocol.KeepAlive {
		c.seq++
		m.Seq = c.seq
		if m.Call == "" {
			m.Call = c.call
		}
	}
	if s := c.session.Load(); s != nil {
		s.trace(c, m, true)
	}
	select {
	case c.unsent <- m.Append(nil):
	default:
		_ = c.socket.tcp.Close()
	}
}

// close ends the connection after the queued messages. It does not block.
func (c *conn) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.closed = true
		close(c.unsent)
	}
}

func (c *conn) closing() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closed
}

// fault answers a message with an Error. Only the reader calls it.
func (c *conn) fault(to protocol.Message, code int, format string, args ...any) {
	c.send(protocol.Message{Type: protocol.Error, Call: to.Call, Code: code, Reason: fmt.Sprintf(format, args...), Ref: to.Seq})
	if c.faults++; c.faults == maxFaults {
		c.close()
	}
}

// reject refuses a WebCall and ends the connection.
func (c *conn) reject(to protocol.Message, r *refusal) {
	c.rejected = r
	c.send(protocol.Message{Type: protocol.Reject, Call: to.Call, Code: r.code, Reason: r.reason, Retry: r.retry})
	c.close()
}

// serve passes the page's valid messages to handle until the connection ends.
func (c *conn) serve(handle func(*conn, protocol.Message)) {
	written := make(chan struct{})
	go func() {
		defer close(written)
		c.writeAll()
	}()
	silence := time.AfterFunc(silenceTimeout, func() {
		if s := c.session.Load(); s != nil {
			s.silent(c)
		} else {
			c.close()
		}
	})
	err := c.readAll(handle, silence)
	silence.Stop()
	var fault *protocol.Fault
	if errors.As(err, &fault) {
		c.send(fault.Message())
	}
	c.close()
	if s := c.session.Load(); s != nil {
		s.lost(c, websocket.CloseStatus(err) == pageHidden)
	}
	<-written
	if fault != nil && c.raw { // unread input would reset the connection and lose the Error
		_, _ = io.Copy(io.Discard, c.socket)
	}
	_ = c.socket.Close()
}

func (c *conn) writeAll() {
	for message := range c.unsent {
		_ = c.socket.SetWriteDeadline(time.Now().Add(writeTimeout))
		if c.transport.write(message) != nil {
			_ = c.socket.tcp.Close()
		}
	}
	_ = c.socket.SetDeadline(time.Now().Add(closeTimeout))
	c.transport.shutdown()
}

func (c *conn) readAll(handle func(*conn, protocol.Message), silence *time.Timer) error {
	limiter := rate.NewLimiter(messageRate, 2*messageRate)
	last := int64(-1)
	for {
		b, err := c.transport.read()
		if err == nil || websocket.CloseStatus(err) >= 0 {
			c.heard.Store(time.Now().UnixNano())
		}
		if err != nil {
			return err
		}
		silence.Reset(silenceTimeout)
		_ = limiter.Wait(context.Background()) // fails only with its context
		if c.closing() {
			continue
		}
		m, err := protocol.Parse(b)
		var fault *protocol.Fault
		switch {
		case errors.As(err, &fault):
			c.fault(protocol.Message{Seq: fault.Seq, Call: fault.Call}, fault.Code, "%s", fault.Reason)
		case m.Type == protocol.KeepAlive:
			// A page that gets no echo looks for the standby.
			if s := c.session.Load(); s == nil || s.group.env.Serving() {
				c.send(m)
			}
		case int64(m.Seq) <= last:
			c.fault(m, 400, "seq %d does not follow seq %d", m.Seq, last)
		default:
			last = int64(m.Seq)
			handle(c, m)
		}
	}
}
