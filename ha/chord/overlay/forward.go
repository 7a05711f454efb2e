package overlay

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"bellwether/ha/chord"
)

// A peer that may forward does so between any two to which it has direct links. It carries the bytes
// of their own TLS connection, so it reads nothing, and keeps no state. There are never two
// forwarders in a row. Overlay.mu is held in this file, but for the goroutines of a tunnel.
const (
	maxTries   = 3        // peers through which a link is opened at one time
	maxReach   = 4096     // peers that another is known to reach, and tunnels through it
	maxCarried = 32 << 20 // bytes of tunnels that wait in a session, in each direction; more end a tunnel
	maxSegment = 17 << 10 // bytes; a record of TLS fits
)

// reach changes the set of peers to which the sender forwards. Its CBOR keys are on the wire.
type reach struct {
	Add  []chord.Peer `cbor:"1,keyasint,omitempty"`
	Drop chord.Peer   `cbor:"2,keyasint,omitzero"`
}

// segment is a part of a tunnel. Its CBOR keys are on the wire.
type segment struct {
	Peer      chord.Peer `cbor:"1,keyasint"` // the far end: the receiver, or if Forwarded the sender
	ID        uint64     `cbor:"2,keyasint"`
	Forwarded bool       `cbor:"3,keyasint,omitzero"`
	Open      bool       `cbor:"4,keyasint,omitzero"`
	Data      []byte     `cbor:"5,keyasint,omitempty"`
	Close     bool       `cbor:"6,keyasint,omitzero"`
}

func (g *segment) size() int {
	if g == nil {
		return 0
	}
	return len(g.Data) + len(g.Peer)
}

// forwarder is the part of a session by which its peer forwards for this one, and is forwarded to.
type forwarder struct {
	direct   bool // its current link is
	reaches  map[chord.Peer]bool
	tunnels  map[tunnelAddr]*tunnel
	carried  int // bytes of segments in the queue
	buffered int // bytes in the tunnels
}

// forwards reports whether the peer can be expected to forward now.
func (s *session) forwards(now time.Time) bool { return s.direct && !s.current.meter.late(now) }

// works reports whether a link is not about to fail.
func (o *Overlay) works(now time.Time, l *link) bool {
	via := o.sessions[l.via]
	return !l.meter.late(now) && (l.via == "" || via != nil && via.forwards(now))
}

// setDirect tells the other peers whether this one forwards to a peer.
func (o *Overlay) setDirect(now time.Time, s *session, direct bool) {
	if s.direct == direct {
		return
	}
	change := &reach{Add: []chord.Peer{s.peer}}
	if s.direct = direct; !direct {
		change = &reach{Drop: s.peer}
		for _, t := range s.tunnels {
			t.end(s)
		}
	}
	if o.forwarding {
		o.announce(now, s, change)
	}
}

// announce tells the other peers of a change that concerns one.
func (o *Overlay) announce(now time.Time, s *session, change *reach) {
	for _, other := range o.sessions {
		if other != s && other.remote.Instance != 0 {
			other.enqueue(now, &frame{Reach: change})
		}
	}
}

func (o *Overlay) mayForward() bool {
	return !o.node.Ordinary() || o.cfg.MayForward != nil && o.cfg.MayForward()
}

// tendForwarding follows a promotion, and Config.MayForward.
func (o *Overlay) tendForwarding(now time.Time) {
	if o.forwarding == o.mayForward() {
		return
	}
	o.forwarding = !o.forwarding
	for _, s := range o.sessions {
		if s.direct && o.forwarding {
			o.announce(now, s, &reach{Add: []chord.Peer{s.peer}})
		} else if s.direct {
			o.announce(now, s, &reach{Drop: s.peer})
		}
	}
}

// sendReach tells the peer of a new session to whom this one forwards.
func (o *Overlay) sendReach(now time.Time, s *session) {
	var all reach
	for p, other := range o.sessions {
		if other.direct && o.forwarding {
			all.Add = append(all.Add, p)
		}
	}
	s.enqueue(now, &frame{Reach: &all})
}

func (o *Overlay) receiveReach(s *session, r *reach) {
	o.changes++
	if s.reaches == nil {
		s.reaches = map[chord.Peer]bool{}
	}
	for _, p := range r.Add {
		if len(s.reaches) < maxReach && p != "" && len(p) <= maxAddress && p != o.cfg.Self {
			s.reaches[p] = true
			o.warmth.reachable(p)
		}
	}
	delete(s.reaches, r.Drop)
	for at, t := range s.tunnels {
		if at.peer == r.Drop {
			t.end(s)
		}
	}
}

// forwardIfDue opens links through other peers, when the direct link of a new session takes
// longer than theirs would, or when no link works well.
func (o *Overlay) forwardIfDue(now time.Time, s *session) {
	if !s.tried.IsZero() && (!s.linked || now.Sub(s.tried) < minRedial) || s.idle ||
		slices.ContainsFunc(s.links, func(l *link) bool { return o.works(now, l) }) {
		return
	}
	rtt := func(via *session) time.Duration {
		_, rtt, _ := via.current.meter.state()
		return rtt
	}
	candidates := slices.DeleteFunc(slices.Collect(maps.Values(o.sessions)), func(via *session) bool {
		return via == s || !via.reaches[s.peer] || !via.forwards(now) || slices.Contains(s.trying, via)
	})
	slices.SortFunc(candidates, func(a, b *session) int { return cmp.Or(cmp.Compare(rtt(a), rtt(b)), cmp.Compare(a.peer, b.peer)) })
	if len(candidates) == 0 || !s.linked && s.dialling && now.Sub(s.began) < chord.TickInterval+rtt(candidates[0]) {
		return
	}
	for _, via := range candidates[:min(len(candidates), maxTries)] {
		s.trying, s.tried = append(s.trying, via), now
		at := tunnelAddr{s.peer, via.peer, rand.Uint64()}
		via.enqueue(now, &frame{Segment: &segment{Peer: at.peer, ID: at.id, Open: true}})
		o.openLink(s, o.openTunnel(via, at), func(error) {
			s.trying = slices.DeleteFunc(s.trying, func(x *session) bool { return x == via })
		})
	}
}

// receiveSegment forwards a segment, or passes it to its tunnel.
func (o *Overlay) receiveSegment(now time.Time, s *session, g *segment) {
	at := tunnelAddr{g.Peer, s.peer, g.ID}
	switch t, to := s.tunnels[at], o.sessions[g.Peer]; {
	case len(g.Peer) > maxAddress:
	case !g.Forwarded && o.forwarding && to != nil && to != s && to.direct && (to.carried+g.size() <= maxCarried || len(g.Data) == 0):
		g.Peer, g.Forwarded, o.forwarded = s.peer, true, now
		to.enqueue(now, &frame{Segment: g})
	case g.Forwarded && t == nil && g.Open && s.direct && len(s.tunnels) < maxReach:
		o.serve(o.openTunnel(s, at))
	case g.Forwarded && t != nil && !g.Close && s.buffered+len(g.Data) <= maxCarried:
		t.unread, s.buffered = append(t.unread, g.Data), s.buffered+len(g.Data)
		signal(t.wake)
	case g.Forwarded && t != nil:
		t.end(s)
	case !g.Close:
		s.enqueue(now, &frame{Segment: &segment{Peer: g.Peer, ID: g.ID, Forwarded: !g.Forwarded, Close: true}})
	}
}

// tunnelAddr is the remote address of a tunnel.
type tunnelAddr struct {
	peer, via chord.Peer
	id        uint64
}

func (tunnelAddr) Network() string  { return "ring" }
func (a tunnelAddr) String() string { return string(a.peer + " via " + a.via) }

// tunnelOf returns the zero value for a direct connection.
func tunnelOf(c net.Conn) tunnelAddr {
	at, _ := c.RemoteAddr().(tunnelAddr)
	return at
}

// tunnel is a connection to a peer whose bytes another forwards.
type tunnel struct {
	net.Conn // one end of a pipe
	at       tunnelAddr
	unread   [][]byte
	ended    bool
	wake     chan struct{} // capacity 1
}

func (t *tunnel) RemoteAddr() net.Addr { return t.at }

// end closes a tunnel, when what has come is read.
func (t *tunnel) end(via *session) {
	t.ended = true
	delete(via.tunnels, t.at)
	signal(t.wake)
}

// openTunnel returns a connection that the caller must close.
func (o *Overlay) openTunnel(via *session, at tunnelAddr) *tunnel {
	near, far := net.Pipe()
	t := &tunnel{Conn: near, at: at, wake: make(chan struct{}, 1)}
	if via.tunnels == nil {
		via.tunnels = map[tunnelAddr]*tunnel{}
	}
	via.tunnels[at] = t
	o.wg.Go(func() {
		defer func() { _ = far.Close() }()
		for ended := false; !ended; {
			<-t.wake
			o.mu.Lock()
			unread := t.unread
			t.unread, ended = nil, t.ended
			o.mu.Unlock()
			for _, b := range unread {
				_, _ = far.Write(b) // after an error the other goroutine ends the tunnel
				o.mu.Lock()
				via.buffered -= len(b)
				o.mu.Unlock()
			}
		}
	})
	o.wg.Go(func() {
		var err error
		for b := make([]byte, maxSegment); err == nil; {
			var n int
			n, err = far.Read(b)
			o.mu.Lock()
			if !t.ended || err != nil {
				via.enqueue(time.Now(), &frame{Segment: &segment{Peer: at.peer, ID: at.id, Data: slices.Clone(b[:n]), Close: err != nil}})
			}
			if err != nil {
				t.end(via)
			}
			o.mu.Unlock()
		}
	})
	return t
}
