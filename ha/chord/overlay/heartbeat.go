package overlay

import (
	"time"

	"bellwether/ha/chord"
)

// A heartbeat answers frames and probes, and a link is probed quickly only while something waits
// on it. Overlay.mu is held in this file, but for Watch.
const (
	// A link that has been silent for restInterval is probed, which also keeps the mappings of NATs.
	// Nothing waits for the answer, so the timeout begins only after restTimeout.
	restInterval = 5 * time.Second
	restTimeout  = 7 * time.Second
	// answerSpacing is the time after a heartbeat in which the next answer waits for the tick.
	answerSpacing = chord.TickInterval / 2
	// WatchTime is how long a call of Watch lasts.
	WatchTime = time.Second
)

// heartbeat is sent by both ends of a link. Its CBOR keys are on the wire.
type heartbeat struct {
	Received uint64        `cbor:"1,keyasint,omitzero"` // N of the session's last frame that has come
	Sent     time.Duration `cbor:"2,keyasint"`          // by the sender's clock; not 0
	Echo     time.Duration `cbor:"3,keyasint,omitzero"` // Sent of the last heartbeat that has come, plus the time since
	Probe    bool          `cbor:"4,keyasint,omitzero"` // the receiver is to answer
	Alert    bool          `cbor:"5,keyasint,omitzero"` // the receiver is to probe its own links
}

// beat is what a link has to send. Each includes the ones before it.
type beat int

const (
	noBeat beat = iota
	plainBeat
	restProbe
	timedProbe // the link fails without an answer
	alertProbe
)

// pulse is what decides on a link's heartbeat at a tick.
type pulse struct {
	watched        bool          // something waits on the peer
	unacknowledged bool          // frames have been sent on the link, and wait
	owed           bool          // something has come since the last heartbeat that needs one
	silent, idle   time.Duration // since the last byte has come, and since the last frame or probe has left
	rtt            time.Duration
}

func (p pulse) due() beat {
	switch overdue := p.idle > p.rtt+chord.TickInterval; {
	case p.watched, overdue && (p.unacknowledged || p.silent >= restTimeout):
		return timedProbe
	case p.silent >= restInterval && p.idle >= restInterval/2:
		return restProbe
	case p.owed:
		return plainBeat
	}
	return noBeat
}

// beatDue returns what a link has to send at a tick. With a spare link the session is watched,
// since the choice between them needs to know which one works.
func (s *session) beatDue(now time.Time, l *link) beat {
	heard, rtt, _ := l.meter.state()
	return pulse{
		watched:        now.Before(s.watched) || len(s.links) > 1,
		unacknowledged: l == s.current && len(s.queue) > 0 && l.via == "",
		owed:           l.owed || heard.After(l.parsed), // a long frame is coming
		silent:         now.Sub(heard), idle: now.Sub(l.asked), rtt: rtt,
	}.due()
}

// sendBeat has the writer send a heartbeat.
func (l *link) sendBeat(now time.Time, b beat) {
	if b >= timedProbe {
		l.meter.expect(now)
	}
	if b != noBeat {
		l.due = max(l.due, b)
		signal(l.wake)
	}
}

// takeBeat returns the heartbeat that is due.
func (l *link) takeBeat(now time.Time, received uint64) *heartbeat {
	b := &heartbeat{Received: received, Sent: now.Sub(l.opened) + 1, Probe: l.due >= restProbe, Alert: l.due == alertProbe}
	if l.echo != 0 {
		b.Echo = l.echo + now.Sub(l.echoed)
	}
	if b.Probe {
		l.asked = now
	}
	l.due, l.owed, l.beaten = noBeat, false, now
	return b
}

// answer follows a frame or a probe.
func (l *link) answer(now time.Time) {
	l.owed = true
	if now.Sub(l.beaten) >= answerSpacing {
		l.sendBeat(now, plainBeat)
	}
}

func (o *Overlay) receiveBeat(now time.Time, s *session, l *link, b *heartbeat) {
	s.acknowledge(b.Received)
	l.echo, l.echoed = b.Sent, now
	if b.Echo != 0 {
		l.meter.sample(now.Sub(l.opened) + 1 - b.Echo)
	}
	if b.Probe {
		l.answer(now)
	}
	if b.Alert {
		o.probeAll(now, timedProbe, s)
	}
}

// alert follows the first sign of a failure. Several peers may have failed, and the ring is
// repaired only when all their neighbours know, so every peer probes its links.
func (o *Overlay) alert(now time.Time) { o.probeAll(now, alertProbe, nil) }

func (o *Overlay) probeAll(now time.Time, b beat, except *session) {
	for _, s := range o.sessions {
		if s != except {
			s.probe(now, b)
		}
	}
}

func (s *session) probe(now time.Time, b beat) {
	for _, l := range s.links {
		l.sendBeat(now, b)
	}
}

// Watch says that something waits on some peers, beside the delivery of what was sent to them.
// For WatchTime their failure is then noticed as soon as that of a peer to which one sends.
func (o *Overlay) Watch(peers ...chord.Peer) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.watch(time.Now().Add(WatchTime), peers...)
}

func (o *Overlay) watch(until time.Time, peers ...chord.Peer) {
	for _, p := range peers {
		if s := o.sessions[p]; s != nil && until.After(s.watched) {
			s.watched = until
		}
	}
}
