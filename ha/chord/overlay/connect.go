package overlay

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"bellwether/ha/chord"
)

const maxHandshakes = 512 // at a time; one more ends the oldest

// Errors of a first Start. A super node must take connections; an ordinary node need not.
var (
	ErrNoWayBack    = errors.New("the ring cannot connect back")
	ErrAddressInUse = errors.New("another running PN has this address")
)

// otherPeer is the error that an address is not that of the peer that was dialled.
type otherPeer chord.Peer

func (p otherPeer) Error() string { return string(p) + " answers at its address" }

// links is the state of a peer's links. Overlay.mu guards it, but for instance.
type links struct {
	instance    uint64 // random; tells this run of the peer from any other
	sessions    map[chord.Peer]*session
	lastSession uint64
	handshakes  []handshake
	warmth      warmth
	forwarding  bool      // this peer offers to forward
	forwarded   time.Time // when it last did so
	changes     uint64    // see LinkStatus
	declined    bool      // a super node has refused to attach this peer
}

func newLinks() links {
	return links{
		instance: rand.Uint64() | 1, sessions: map[chord.Peer]*session{},
		warmth: warmth{began: map[chord.Peer]time.Time{}},
	}
}

type handshake struct {
	ctx context.Context
	end context.CancelFunc
}

// openLink opens a link of a session, in a tunnel unless that is nil. o.mu is held, also
// when done hears the outcome.
func (o *Overlay) openLink(s *session, t *tunnel, done func(error)) {
	own := hello{Session: s.id, To: s.peer, Resumes: s.remote.Session}
	o.wg.Go(func() {
		var c connection
		var err error
		if t == nil {
			c, err = o.dial(s.ctx, string(s.peer), own)
		} else {
			c, err = o.shakeHands(s.ctx, t, own, handshakeTimeout)
		}
		var l *link
		o.step(func(now time.Time) {
			if err == nil {
				err = s.check(c.remote)
			}
			if errors.Is(err, ErrAddressInUse) {
				o.reportFault(chord.Fault{Peer: s.peer, Cause: "a peer refuses this PN, because " + addressInUse})
			}
			if done(err); err != nil {
				o.tendSession(now, s)
				return
			}
			l = newLink(c)
			o.reportClock(c.remote, now)
			o.addLink(now, s, l, c.remote.identity)
		})
		if l != nil {
			_ = o.serveLink(s, l) // the cause is logged if the peer is down
		} else if c.Conn != nil {
			c.close()
		}
	})
}

const addressInUse = "another running PN has its address; give one of them another address or ring port"

// check reports why the answer to a hello makes no link of the session.
func (s *session) check(remote hello) error {
	switch {
	case remote.Self != s.peer:
		return otherPeer(remote.Self)
	case s.ctx.Err() != nil, remote.Session == 0, s.linked && remote.identity != s.remote:
		return errors.New("it has restarted, or has taken this peer for down")
	}
	return nil
}

func (o *Overlay) accept() {
	for o.ctx.Err() == nil {
		raw, err := o.cfg.Listener.Accept()
		if err != nil { // closed, or out of descriptors
			select {
			case <-o.ctx.Done():
			case <-time.After(chord.TickInterval):
			}
			continue
		}
		o.mu.Lock()
		o.serve(raw)
		o.mu.Unlock()
	}
}

// serve starts the goroutine of a connection that another has opened. o.mu is held.
func (o *Overlay) serve(raw net.Conn) {
	ctx, end := context.WithTimeout(o.ctx, handshakeTimeout)
	o.handshakes = slices.DeleteFunc(o.handshakes, func(h handshake) bool { return h.ctx.Err() != nil })
	if o.handshakes = append(o.handshakes, handshake{ctx, end}); len(o.handshakes) > maxHandshakes {
		o.handshakes[0].end()
	}
	o.wg.Go(func() {
		raw := o.gated(raw)
		defer func() { _ = raw.Close() }()
		if err := o.serveInbound(ctx, end, raw); err != nil && o.ctx.Err() == nil {
			o.refusal.Do(func() { o.cfg.Log.Warn("a link of the ring is refused", "from", raw.RemoteAddr(), "cause", err) })
		}
	})
}

// serveInbound returns an error only if the other end is at fault.
func (o *Overlay) serveInbound(handshake context.Context, end context.CancelFunc, raw net.Conn) error {
	stop := context.AfterFunc(handshake, func() { _ = raw.Close() })
	defer end()
	defer stop()
	conn, began, at := tls.Server(raw, o.tlsConfig()), time.Now(), tunnelOf(raw)
	answer := func(own hello) error {
		defer end()
		defer stop()
		return writeFrame(conn, own)
	}
	remote, err := o.readHello(conn)
	rtt := time.Since(began)
	switch {
	case at.via != "" && (err != nil || remote.Self != at.peer || remote.Session == 0):
		return nil // a tunnel is given up at will, and the peer's direct link is refused for the same cause
	case err == errGuest:
		stop()
		end()
		o.serveGuest(conn)
		return nil
	case err == errOldPeer: // logged once for each peer
		return nil
	case err != nil:
		return err
	}
	o.step(func(now time.Time) { o.reportClock(remote, now) })
	own := o.hello(conn, hello{})
	own.InUse, err = o.addressInUse(handshake, remote)
	if own.InUse {
		_ = answer(own)
		return fmt.Errorf("it is %s, and %s", remote.Self, addressInUse)
	} else if err == nil {
		var s *session
		l := newLink(connection{conn, remote, rtt})
		o.step(func(now time.Time) {
			if s = o.sessionFor(now, remote); s != nil {
				own.Session = s.id
				o.addLink(now, s, l, remote.identity)
			}
		})
		if err = answer(own); s != nil {
			err = o.serveLink(s, l)
		} else if err == nil && remote.DialBack {
			o.dialBack(conn, remote)
		}
	}
	if errors.Is(err, errMalformed) {
		return err
	}
	return nil
}

// addressInUse reports whether another run of a peer goes on beside the one that says hello.
// After a restart the session of the earlier run falls silent, and ends.
func (o *Overlay) addressInUse(ctx context.Context, remote hello) (inUse bool, err error) {
	since := time.Now()
	err = o.await(ctx, func(now time.Time) (bool, error) {
		s := o.sessions[remote.Self]
		if s == nil || !s.linked || s.remote.Instance == remote.Instance {
			return true, nil
		}
		o.watch(now.Add(WatchTime), s.peer)
		if s.current != nil {
			heard, rtt, _ := s.current.meter.state()
			inUse = heard.Sub(since) > heartbeatTimeout/2+rtt
		}
		return inUse, nil
	})
	return inUse, err
}

// sessionFor returns the session of which a hello opens a link, or nil. o.mu is held.
func (o *Overlay) sessionFor(now time.Time, remote hello) *session {
	switch s := o.sessions[remote.Self]; {
	case remote.To != o.cfg.Self || remote.Session == 0, remote.Resumes != 0 && (s == nil || s.id != remote.Resumes):
		return nil
	case s == nil || !s.linked || s.remote == remote.identity:
	case s.remote.Instance != remote.Instance || s.remote.Session > remote.Session:
		return nil
	case s.idle:
		o.closeSession(s)
	default:
		o.endSession(s, errors.New("it has taken this peer for down"))
	}
	return o.session(now, remote.Self)
}

// dialBack tells a peer why it cannot be dialled, or "".
func (o *Overlay) dialBack(conn *tls.Conn, remote hello) {
	c, err := o.dial(o.ctx, string(remote.Self), hello{})
	if err == nil {
		if c.close(); c.remote.Instance != remote.Instance {
			err = errors.New("another PN answers there")
		}
	}
	var cause string
	if isTimeout(err) {
		cause = errNoAnswer.Error()
	} else if err != nil {
		cause = err.Error()
	}
	_ = conn.SetWriteDeadline(time.Now().Add(connectTimeout)) // if this fails, so does the write
	_ = writeFrame(conn, cause)                               // the peer has its own timeout
}

// greet returns the hello of the peer at an address. With dialBack it fails with ErrNoWayBack
// if that peer is in a ring and cannot dial this one.
func (o *Overlay) greet(ctx context.Context, address string, dialBack bool) (hello, error) {
	if chord.Peer(address) == o.cfg.Self { // which a NAT may not send back
		return hello{}, errors.New("it is this peer's own address")
	}
	c, err := o.dial(ctx, address, hello{DialBack: dialBack})
	if err != nil {
		return c.remote, err
	}
	defer c.close()
	if !dialBack || !c.remote.Joined && c.remote.Super == "" {
		return c.remote, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*connectTimeout+handshakeTimeout)
	defer cancel()
	context.AfterFunc(ctx, c.close)
	var cause string
	if err := readFrame(c, &cause); err != nil {
		return c.remote, cmp.Or(ctx.Err(), err)
	}
	if cause == errNoAnswer.Error() {
		return c.remote, fmt.Errorf("%w to %s (%w)", ErrNoWayBack, o.cfg.Self, errNoAnswer)
	}
	if cause != "" {
		return c.remote, fmt.Errorf("%w to %s (%.300s)", ErrNoWayBack, o.cfg.Self, cause)
	}
	return c.remote, nil
}
