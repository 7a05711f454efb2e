package console

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"

	"charm.land/ssh"
)

// server is a console that listens.
type server struct {
	cfg   Config
	ctx   context.Context // ends the sessions
	ssh   *ssh.Server
	seats chan struct{} // one for each session

	mu     sync.Mutex
	guests map[*guest]struct{}
}

// guestKey finds the guest in the context of its connection.
type guestKey struct{}

// guest is one connection.
type guest struct {
	net.Conn
	source netip.Prefix

	// Guarded by the server's mu.
	known    bool        // logged in
	sessions int         // that are open
	sitting  *time.Timer // ends the connection that has none

	reasons []error // why it was not let in; of the connection's own goroutine until known
}

// refused notes why a key did not let a guest in.
func (g *guest) refused(err error) {
	if len(g.reasons) < 8 {
		g.reasons = append(g.reasons, err)
	}
}

// sourceOf is an IPv4 address, or the /64 of an IPv6 one, which one machine has.
func sourceOf(a net.Addr) netip.Prefix {
	ap, err := netip.ParseAddrPort(a.String())
	if err != nil {
		return netip.Prefix{}
	}
	ip := ap.Addr().Unmap().WithZone("")
	bits := 32
	if ip.Is6() {
		bits = 64
	}
	p, _ := ip.Prefix(bits) // no such error: it has that many bits
	return p
}

// serve takes connections until the context ends, and returns when nothing is left
// of them.
func (s *server) serve(l net.Listener) error {
	defer context.AfterFunc(s.ctx, func() { l.Close() })()
	var served sync.WaitGroup
	for {
		conn, err := l.Accept()
		if s.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
			if err == nil {
				conn.Close()
			}
			break
		}
		if err != nil { // such as too many open files
			s.cfg.Log.Error("accept a connection", "err", err)
			select {
			case <-s.ctx.Done():
			case <-time.After(time.Second):
			}
			continue
		}
		g := &guest{Conn: conn, source: sourceOf(conn.RemoteAddr())}
		if !s.enter(g) {
			conn.Close()
			continue
		}
		served.Go(func() {
			s.ssh.HandleConn(g)
			s.leave(g)
		})
	}
	s.strangers()
	late := time.AfterFunc(endWithin, s.all)
	defer late.Stop()
	served.Wait()
	return s.empty()
}

// empty waits until no session has a seat. One that hangs does not keep the node
// from its end.
func (s *server) empty() error {
	late := time.After(endWithin)
	for range maxSessions {
		select {
		case s.seats <- struct{}{}:
		case <-late:
			return errors.New("console session does not terminate; report this as a bug")
		}
	}
	return nil
}

// enter reports whether there is room for another stranger.
func (s *server) enter(g *guest) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	same := 0
	for o := range s.guests {
		if !o.known && o.source == g.source {
			same++
		}
	}
	if len(s.guests) >= maxGuests || same >= maxStrangers {
		return false
	}
	s.guests[g] = struct{}{}
	return true
}

// admit notes that a guest has logged in.
func (s *server) admit(g *guest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	g.known = true
	g.sitting = time.AfterFunc(sitWithin, func() { g.Close() })
}

func (s *server) leave(g *guest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.guests, g)
	if g.sitting != nil {
		g.sitting.Stop()
	}
	if !g.known && len(g.reasons) > 0 {
		s.cfg.Log.Warn("console login refused", "from", g.RemoteAddr(), "err", errors.Join(g.reasons...))
	}
}

// sit counts a session of a guest, or with -1 its end.
func (s *server) sit(g *guest, change int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if g.sessions += change; g.sessions > 0 {
		g.sitting.Stop()
		return
	}
	g.sitting.Reset(sitWithin) // not closed here: that could cost the client the last it was sent
}

// strangers closes the connections without a session.
func (s *server) strangers() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for g := range s.guests {
		if g.sessions == 0 {
			g.Close()
		}
	}
}

// all closes every connection.
func (s *server) all() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for g := range s.guests {
		g.Close()
	}
}
