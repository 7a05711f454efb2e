package webcall

import (
	"container/list"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	// maxPending is how many connections without a call a port keeps. A page needs its
	// place for a round trip or two, so idle connections cannot keep pages out.
	maxPending       = 2048
	handshakeTimeout = 10 * time.Second // for the first byte, TLS, and an HTTP request
)

// listener serves one TCP port, and tells its protocols apart by their first byte:
// TLS, HTTP, the raw framing, and ICE-TCP.
type listener struct {
	net.Listener
	tls  *tls.Config // nil: there is no TLS
	http http.Handler
	raw  func(*socket)
	ice  func(net.Conn) // nil: there is no ICE-TCP
	// others, if not nil, opens the port at further addresses until ctx ends.
	others func(ctx context.Context, accept func(net.Listener))

	mu      sync.Mutex
	pending list.List // of *socket, the oldest first
}

// socket is an accepted connection.
type socket struct {
	net.Conn // tcp, or TLS over it
	tcp      net.Conn
	accepted time.Time
	secure   bool
	l        *listener
	place    *list.Element
}

// keep exempts the connection from being closed for a newer one.
func (s *socket) keep() {
	s.l.mu.Lock()
	defer s.l.mu.Unlock()
	s.l.pending.Remove(s.place)
}

func (s *socket) Close() error {
	s.keep()
	return s.Conn.Close()
}

// peeked is a connection whose first byte was read ahead.
type peeked struct {
	net.Conn
	first []byte
}

func (p *peeked) Read(b []byte) (int, error) {
	if len(p.first) == 0 {
		return p.Conn.Read(b)
	}
	n := copy(b, p.first)
	p.first = p.first[n:]
	return n, nil
}

func (s *socket) peek() (byte, error) {
	first := make([]byte, 1)
	_, err := io.ReadFull(s.Conn, first)
	s.Conn = &peeked{s.Conn, first}
	return first[0], err
}

// iceSocket is kept from the first response on, which only a valid check gets.
type iceSocket struct {
	*socket
	checked sync.Once
}

func (s *iceSocket) Write(b []byte) (int, error) {
	s.checked.Do(s.keep)
	return s.socket.Write(b)
}

type socketKey struct{}

// handoff is a net.Listener of connections that were accepted already.
type handoff struct {
	net.Listener
	ctx     context.Context
	sockets chan net.Conn
}

func (h handoff) Accept() (net.Conn, error) {
	select {
	case c := <-h.sockets:
		return c, nil
	case <-h.ctx.Done():
		return nil, net.ErrClosed
	}
}

// run serves until ctx ends, and then closes the port and the connections without a
// call.
func (l *listener) run(ctx context.Context) {
	web := handoff{l.Listener, ctx, make(chan net.Conn)}
	server := &http.Server{
		Handler: l.http, MaxHeaderBytes: 16 << 10, ReadTimeout: handshakeTimeout, WriteTimeout: 3 * handshakeTimeout,
		ErrorLog:    log.New(io.Discard, "", 0),
		ConnContext: func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, socketKey{}, c) },
	}
	server.SetKeepAlivesEnabled(false)
	go func() { _ = server.Serve(web) }() // closes the port when ctx ends
	var wg sync.WaitGroup
	if l.others != nil {
		wg.Go(func() { l.others(ctx, func(port net.Listener) { l.accept(port, web) }) })
	}
	l.accept(l.Listener, web)
	wg.Wait()
	l.evict(0)
}

// accept takes connections until the port is closed.
func (l *listener) accept(port net.Listener, web handoff) {
	for {
		tcp, err := port.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // no file descriptor is left
			l.evict(maxPending / 4)
			sleep(web.ctx, 50*time.Millisecond)
			continue
		}
		s := &socket{Conn: tcp, tcp: tcp, accepted: time.Now(), l: l}
		l.mu.Lock()
		s.place = l.pending.PushBack(s)
		l.mu.Unlock()
		l.evict(maxPending)
		go l.dispatch(s, web)
	}
}

// evict closes the oldest connections without a call, until keep are left.
func (l *listener) evict(keep int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.pending.Len() > keep {
		_ = l.pending.Remove(l.pending.Front()).(*socket).tcp.Close()
	}
}

func (l *listener) dispatch(s *socket, web handoff) {
	const tlsHandshake = 0x16
	_ = s.SetDeadline(time.Now().Add(handshakeTimeout))
	first, err := s.peek()
	if err == nil && first == tlsHandshake && l.tls != nil {
		s.Conn, s.secure = tls.Server(s.Conn, l.tls), true
		first, err = s.peek()
	}
	_ = s.SetDeadline(time.Time{})
	switch {
	case err != nil, first == tlsHandshake:
		_ = s.Close()
	case first <= 1 && l.ice != nil: // the length of a STUN request (RFC 4571)
		l.ice(&iceSocket{socket: s})
	case first >= 'A' && first <= 'Z':
		select {
		case web.sockets <- s:
		case <-web.ctx.Done():
			_ = s.Close()
		}
	default:
		l.raw(s)
	}
}
