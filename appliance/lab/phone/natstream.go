package phone

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"
)

// natStream is the wire of a phone with a Habit: one connection to the P-CSCF from behind a
// NAT. It is opened only when a request needs it, each time from another port.
type natStream struct {
	cfg  *Config
	lost func() // the connection ended; no other is opened until it returns

	ctx    context.Context
	stop   context.CancelFunc
	turn   chan struct{}    // holds a value while conn changes
	opened chan *connection // to read
	conn   atomic.Pointer[connection]
}

// connection carries SIP, over TLS or WebSocket or neither.
type connection struct {
	net.Conn
	tcp   net.Conn
	ended chan struct{}
}

// end sends no closing handshake, which a dead peer would not answer.
func (c *connection) end() {
	abort(c.tcp)
	_ = c.Close() // frees the layers above
}

func newNATStream(cfg *Config, lost func()) *natStream {
	s := &natStream{cfg: cfg, lost: lost, turn: make(chan struct{}, 1), opened: make(chan *connection)}
	s.ctx, s.stop = context.WithCancel(context.Background())
	return s
}

func (s *natStream) transport() string      { return s.cfg.Transport.String() }
func (s *natStream) local() netip.AddrPort  { return netip.AddrPortFrom(s.cfg.LocalIP, 5060) }
func (s *natStream) sentBy() netip.AddrPort { return privateAddr(s.local()) }
func (s *natStream) close()                 { s.stop() }
func (s *natStream) current() *connection   { return s.conn.Load() }

func (s *natStream) renew() {
	if c := s.current(); c != nil {
		abort(c.tcp)
		<-c.ended
	}
}

// online makes one attempt to connect, unless there is a connection.
func (s *natStream) online(ctx context.Context) error {
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if s.current() != nil {
		return nil
	}
	c, err := s.connect(ctx)
	if err != nil {
		return err
	}
	select {
	case s.opened <- c:
		s.conn.Store(c)
		return nil
	case <-s.ctx.Done():
		c.end()
		return ErrClosed
	}
}

func (s *natStream) connect(ctx context.Context) (*connection, error) {
	dial := s.cfg.dial
	if dial == nil {
		dial = dialTCP
	}
	tcp, err := dial(ctx, netip.AddrPortFrom(s.cfg.LocalIP, 0), s.cfg.Proxy)
	if err != nil {
		return nil, err
	}
	conn := tcp
	if s.cfg.Transport.Secure() {
		// The phone measures a cluster whatever its certificate, as a synthetic subscriber.
		secure := tls.Client(tcp, &tls.Config{ServerName: s.cfg.Domain, InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519, tls.CurveP256}})
		conn, err = secure, secure.HandshakeContext(ctx)
	}
	if err == nil && s.cfg.Transport.WebSocket() {
		conn, err = s.upgrade(ctx, conn)
	}
	if err != nil {
		abort(tcp)
		return nil, fmt.Errorf("%v handshake: %w", s.cfg.Transport, err)
	}
	return &connection{conn, tcp, make(chan struct{})}, nil
}

// upgrade is the handshake of RFC 7118 §4.1. Each write is then one message.
func (s *natStream) upgrade(ctx context.Context, conn net.Conn) (net.Conn, error) {
	over := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil }}
	ws, _, err := websocket.Dial(ctx, "ws://"+s.cfg.Proxy.String(), &websocket.DialOptions{
		HTTPClient: &http.Client{Transport: over}, Subprotocols: []string{"sip"},
	})
	if err != nil {
		return nil, err
	}
	return websocket.NetConn(context.Background(), ws, websocket.MessageText), nil
}

func (s *natStream) send(b []byte, _ netip.AddrPort) error {
	c := s.current()
	if c == nil {
		return errConnectionLost
	}
	stuck := time.AfterFunc(writeLimit, func() { abort(c.tcp) })
	defer stuck.Stop()
	if _, err := c.Write(b); err != nil {
		abort(c.tcp)
		return fmt.Errorf("%w: %w", errConnectionLost, err)
	}
	return nil
}

func (s *natStream) read(receive func([]byte, netip.AddrPort)) {
	for {
		select {
		case c := <-s.opened:
			s.serve(c, receive)
		case <-s.ctx.Done():
			return
		}
	}
}

func (s *natStream) serve(c *connection, receive func([]byte, netip.AddrPort)) {
	var pinger sync.WaitGroup
	pinger.Go(func() { s.ping(c) })
	_ = readFrames(c, s.cfg.Proxy, receive, nil) // every end is alike to a habit
	c.end()
	s.turn <- struct{}{}
	s.conn.Store(nil)
	s.lost()
	<-s.turn
	close(c.ended)
	pinger.Wait()
}

// ping sends the habit's keep-alives, and closes the connection with the wire.
func (s *natStream) ping(c *connection) {
	for tick := time.Tick(habits[s.cfg.Habit].keepAlive); ; {
		select {
		case <-tick:
			_ = s.send([]byte("\r\n\r\n"), s.cfg.Proxy) // the reader notices a failure
		case <-s.ctx.Done():
			_ = c.tcp.Close()
			return
		case <-c.ended:
			return
		}
	}
}
