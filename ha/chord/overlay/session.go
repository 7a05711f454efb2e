package overlay

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"bellwether/ha/chord"
)

const (
	idleTimeout = 2 * time.Minute // of a session without messages that is not kept warm
	maxUnsent   = 100_000         // frames; a peer that reads no more is down
	// settleTime is how long a direct link must work before it replaces a forwarded one, and
	// how long a spare link is kept.
	settleTime = 10 * time.Second
	// A forwarded session dials directly again, the longer it lasts the less often.
	minRedial, maxRedial = 2 * time.Second, 20 * time.Second
)

// session is the time in which a peer is up. Its frames arrive once and in order, on whatever
// link: they are numbered, and those without an acknowledgement are sent again on the next.
// It ends at both ends when no link is left. Overlay.mu guards it, and is held in this file.
type session struct {
	peer   chord.Peer
	id     uint64
	remote identity // zero before the first link
	began  time.Time
	ctx    context.Context
	cancel context.CancelFunc
	turn   chan struct{} // capacity 1; full during a callback about the peer

	queue          []*frame // not acknowledged
	last, received uint64   // N of the last frame that was queued, and that has come
	full           bool     // frames have been dropped
	used           time.Time
	idle           bool      // Idle has been sent since
	watched        time.Time // until which something waits on the peer

	links   []*link
	current *link     // which carries the frames to the peer
	linked  bool      // it has had a link
	grace   time.Time // until which a forwarded link may still follow the last one
	cause   error     // of the last link's end, or why there has been none

	dialling  bool
	dialled   time.Time
	trying    []*session // the peers through which a link is being opened
	tried     time.Time
	forwarder // of the peer, for this one
}

// session returns that of a peer, a new one if need be.
func (o *Overlay) session(now time.Time, p chord.Peer) *session {
	s := o.sessions[p]
	if s == nil {
		o.lastSession++
		s = &session{peer: p, id: o.lastSession, began: now, turn: make(chan struct{}, 1)}
		s.ctx, s.cancel = context.WithCancel(o.ctx)
		o.sessions[p] = s
	}
	return s
}

// send queues a message, and opens a link if need be.
func (o *Overlay) send(m chord.Message) {
	now := time.Now()
	s := o.session(now, m.To)
	s.enqueue(now, &frame{Message: m})
	o.dialIfDue(now, s)
}

func (s *session) use(now time.Time) { s.used, s.idle = now, false }

func (s *session) enqueue(now time.Time, f *frame) {
	if s.full = s.full || len(s.queue) >= maxUnsent; s.full {
		return
	}
	if f.used() {
		s.use(now)
	}
	s.last++
	f.N, s.queue, s.carried = s.last, append(s.queue, f), s.carried+f.Segment.size()
	if s.current != nil {
		signal(s.current.wake)
	}
}

func (s *session) acknowledge(n uint64) {
	for len(s.queue) > 0 && s.queue[0].N <= n {
		s.carried -= s.queue[0].Segment.size()
		s.queue[0], s.queue = nil, s.queue[1:]
	}
}

// flushed reports whether all frames have been written.
func (o *Overlay) flushed() bool {
	for _, s := range o.sessions {
		if len(s.queue) > 0 && (s.current == nil || s.current.written < s.last) {
			return false
		}
	}
	return true
}

// addLink is to be followed by serveLink.
func (o *Overlay) addLink(now time.Time, s *session, l *link, remote identity) {
	first := !s.linked
	s.probe(now, timedProbe) // the other end may have found that they fail
	s.links, s.linked, s.remote = append(s.links, l), true, remote
	if first {
		o.sendReach(now, s)
	}
	if first && o.node.IsDown(s.peer) && !o.node.Left() {
		o.send(chord.Message{Type: chord.MsgProbe, To: s.peer, Ordinary: o.node.Ordinary()})
	}
	o.tendSession(now, s)
}

func (o *Overlay) removeLink(now time.Time, s *session, l *link, cause error) {
	_, rtt, _ := l.meter.state()
	if s.links = slices.DeleteFunc(s.links, func(x *link) bool { return x == l }); len(s.links) == 0 {
		s.cause, s.tried, s.grace = cause, time.Time{}, now.Add(chord.TickInterval+6*rtt)
	}
	o.tendSession(now, s)
}

// choose returns the link that is to carry the frames. A direct link replaces a forwarded
// one when it has settled, or has merely lost the race at the start of the session.
func (s *session) choose(now time.Time) *link {
	current := s.current
	if !slices.Contains(s.links, current) {
		current = nil
	}
	for _, l := range s.links {
		settled := now.Sub(l.opened) >= settleTime && !l.meter.late(now) || l.opened.Sub(s.began) < connectTimeout
		if current == nil || current.via != "" && l.via == "" && settled {
			current = l
		}
	}
	return current
}

// tendSession opens, changes and closes a session's links, and ends it when none is to be expected.
func (o *Overlay) tendSession(now time.Time, s *session) {
	if s.ctx.Err() != nil {
		return
	}
	if l := s.choose(now); l != s.current {
		o.changes++
		o.reportRoute(s, l)
		if s.current = l; l != nil {
			signal(l.wake)
		}
		o.setDirect(now, s, l != nil && l.via == "")
	}
	o.dialIfDue(now, s)
	o.forwardIfDue(now, s)
	switch {
	case s.full:
		o.endSession(s, errors.New("it does not read its messages"))
	case s.current != nil:
		o.closeSpareLinks(now, s)
	case !s.linked && (s.dialling || len(s.trying) > 0):
	case s.linked && now.Before(s.grace) && slices.ContainsFunc(s.trying, func(via *session) bool { return via.forwards(now) }):
	case s.idle:
		o.closeSession(s)
	default:
		o.endSession(s, s.cause)
	}
}

// closeSpareLinks is left to the end with the lower address, so that both keep the same link.
func (o *Overlay) closeSpareLinks(now time.Time, s *session) {
	if o.cfg.Self > s.peer || s.current.echo == 0 || !o.works(now, s.current) {
		return
	}
	for _, l := range s.links {
		if l != s.current && now.Sub(l.opened) > settleTime && (l.via != "" || s.current.via == "") {
			o.wg.Go(l.close)
		}
	}
}

// dialIfDue opens a direct link, at the start of a session and while it is forwarded.
func (o *Overlay) dialIfDue(now time.Time, s *session) {
	due := !s.linked && s.dialled.IsZero()
	if s.current != nil && !slices.ContainsFunc(s.links, func(l *link) bool { return l.via == "" }) {
		due = now.Sub(s.dialled) > min(max(now.Sub(s.current.opened)/4, minRedial), maxRedial)
	}
	if due && !s.dialling {
		s.dialling, s.dialled = true, now
		o.openLink(s, nil, func(err error) {
			if s.dialling = false; !s.linked {
				s.cause = err
			}
		})
	}
}

// closeSession ends a session in which nothing is lost.
func (o *Overlay) closeSession(s *session) {
	s.cancel()
	if s.linked {
		o.changes++
	}
	delete(o.sessions, s.peer)
	o.setDirect(time.Now(), s, false)
}

// endSession takes a peer for down, unless it was only to be kept warm and never answered.
func (o *Overlay) endSession(s *session, cause error) {
	o.closeSession(s)
	if o.warmth.due = o.warmth.due || s.linked; !s.linked && s.last == 0 {
		return
	}
	if other, ok := errors.AsType[otherPeer](cause); ok { // the address is a bootstrap value, or the old one of that peer
		if o.node.Forget(s.peer); !slices.Contains(o.node.Peers(), chord.Peer(other)) {
			o.node.Expect(chord.Peer(other))
		}
	}
	if s.linked {
		o.alert(time.Now())
	}
	o.node.Down(s.peer)
	o.reportDown(s.peer, cause)
	if o.cfg.Down != nil {
		o.wg.Go(func() {
			s.turn <- struct{}{} // behind what the peer has sent
			o.cfg.Down(s.peer)
			<-s.turn
		})
	}
}

// tendLinks is called at each tick.
func (o *Overlay) tendLinks(now time.Time, ticks int) {
	o.watch(now.Add(chord.TickInterval/2), o.node.Awaited()...)
	for _, s := range o.sessions {
		for _, l := range s.links {
			l.sendBeat(now, s.beatDue(now, l))
		}
		if s.current != nil && !s.idle && len(s.queue) == 0 && !o.warmth.peers[s.peer] && now.Sub(cmp.Or(s.used, s.began)) >= idleTimeout {
			s.enqueue(now, &frame{Idle: true})
			s.idle = true
		}
		o.tendSession(now, s)
	}
	if o.warmth.due || ticks%chord.RoundTicks == 0 {
		o.warm(now)
	}
}
