package bridge

import (
	"strings"
	"time"

	"bellwether/media/stream"
)

const (
	maxEvents     = 32 // that wait to be sent
	minEvent      = 40 * time.Millisecond
	maxEvent      = time.Second // fits the 16 bits of the duration at 48 kHz
	eventInterval = 20 * time.Millisecond
	eventPause    = 60 * time.Millisecond
	endPackets    = stream.EndPackets
)

type event struct {
	digit    byte
	duration time.Duration
}

// eventSender is the queue of events towards the SIP peer.
type eventSender struct {
	queue   []event
	timer   *time.Timer // nil while idle
	active  bool        // queue[0] has begun; it replaces the page's audio
	ts      uint32
	elapsed time.Duration
	ends    int
}

// clear drops the events. A running timer finds the queue empty and stops.
func (s *eventSender) clear() { s.queue, s.active = nil, false }

// SendDTMF queues an RFC 4733 event for the SIP peer: a digit of 0-9, *, # and
// A-D, for 40 ms to 1 s (d is clamped). It returns false, and sends nothing, if
// telephone-event was not agreed, the peer does not receive, the digit is not
// valid, or 32 events are waiting. It does not depend on Talk.
func (b *Bridge) SendDTMF(digit byte, d time.Duration) bool {
	if 'a' <= digit && digit <= 'd' {
		digit -= 'a' - 'A'
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	s := &b.sending
	if !b.sendsEvents() || strings.IndexByte(stream.Digits, digit) < 0 || len(s.queue) == maxEvents {
		return false
	}
	s.queue = append(s.queue, event{digit, min(max(d, minEvent), maxEvent)})
	if s.timer == nil {
		s.timer = time.AfterFunc(0, b.sendEvent)
	}
	return true
}

// DropDTMF forgets the events that are not sent yet, so that the next peer does not get them.
func (b *Bridge) DropDTMF() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.sending.clear()
}

func (b *Bridge) sendsEvents() bool {
	p := &b.sip.media[audio].peer
	return !b.closed && len(p.codecs) > 0 && len(p.events) > 0 && p.direction.Receives()
}

// sendEvent sends the next packet of the first event in the queue.
func (b *Bridge) sendEvent() {
	b.mu.Lock()
	defer b.mu.Unlock()
	s, voice, peer := &b.sending, &b.streams[audio], &b.sip.media[audio].peer
	if len(s.queue) == 0 || !b.sendsEvents() {
		*s = eventSender{}
		return
	}
	codec, _ := eventFor(peer.events, peer.codecs[0])
	e, out, first := s.queue[0], &voice.up.out, !s.active
	if first {
		now := time.Now()
		s.active, s.ts, s.elapsed, s.ends = true, out.nextTS(now), 0, 0
		out.ts, out.rate, out.at = s.ts, peer.codecs[0].Rate, now
	}
	s.elapsed = min(s.elapsed+eventInterval, e.duration)
	if s.elapsed == e.duration {
		s.ends++
	}
	payload := stream.EventPayload(e.digit, s.elapsed, codec.Rate, s.ends > 0)
	p := packet{
		marker: first, pt: codec.PT, ts: s.ts,
		payload: payload[:],
	}
	out.insert(&p)
	b.writeRTP(voice, p, time.Now())
	if s.ends < endPackets {
		s.timer.Reset(eventInterval)
		return
	}
	s.queue, s.active = s.queue[1:], false
	s.timer.Reset(eventPause)
}
