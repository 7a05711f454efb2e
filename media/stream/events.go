package stream

import (
	"encoding/binary"
	"time"
)

// Digits are the events 0 to 15 of RFC 4733 §3.2.
const Digits = "0123456789*#ABCD"

const (
	// eventTimeout ends an event whose end packets were all lost.
	eventTimeout = 500 * time.Millisecond
	// minSpacing is less than the time between the beginnings of any two keys.
	minSpacing = 40 * time.Millisecond
	// segmentLength is where a long event gets a new timestamp (RFC 4733 §2.5.1.3).
	segmentLength = 0xffff
)

// Event is a key that was pressed.
type Event struct {
	Digit    byte // 0: no event
	Duration time.Duration
}

// EventPacket is an RTP packet of telephone-event.
type EventPacket struct {
	SSRC, Timestamp uint32
	Sequence        uint16
	Marker          bool
	Payload         []byte
	Rate            uint32 // of the clock, in Hz
}

// Events reduces the packets of each RFC 4733 event to one beginning and one end, whichever
// of them are lost, repeated or late.
type Events struct {
	recent   [4]segment // the latest first
	sequence uint16     // of the latest's last packet
	pending  Event      // the latest, until its end is reported
	updated  time.Time
}

// segment is what is known of an event. Its numbers are in units of the timestamp.
type segment struct {
	digit          byte
	ended          bool
	ssrc, start    uint32
	slip, duration int32 // slip is the latest timestamp less start
}

// has reports whether a packet of the same digit belongs to s. All should have the same
// timestamp, but some relays let it slip.
func (s *segment) has(p EventPacket, end bool) bool {
	offset, spacing := int32(p.Timestamp-s.start), int32(p.Rate/uint32(time.Second/minSpacing))
	switch {
	case p.SSRC != s.ssrc:
		return false
	case offset == 0:
		return true
	case p.Marker, s.ended && !end && offset >= s.duration:
		return false
	}
	return offset >= -spacing && offset <= max(s.duration, s.slip+spacing)
}

// Receive takes a packet. It returns the digit of an event that begins, or 0, and the events
// that are over: one whose end was lost, and one that ends now.
func (r *Events) Receive(p EventPacket, now time.Time) (began byte, ended [2]Event) {
	if len(p.Payload) < 4 || int(p.Payload[0]) >= len(Digits) || p.Rate == 0 {
		return 0, ended
	}
	digit, end, latest := Digits[p.Payload[0]], p.Payload[1]&0x80 != 0, &r.recent[0]
	switch i := r.find(p, digit, end); {
	case digit == latest.digit && !latest.ended && p.Timestamp-latest.start == segmentLength:
		r.push(p, digit)
	case i < 0:
		r.push(p, digit)
		began, ended[0], r.pending = digit, r.pending, Event{Digit: digit}
	case i > 0:
		return 0, ended
	}
	latest.slip = max(latest.slip, int32(p.Timestamp-latest.start))
	latest.duration = max(latest.duration, int32(binary.BigEndian.Uint16(p.Payload[2:])))
	latest.ended, r.updated = latest.ended || end, now
	if int16(p.Sequence-r.sequence) > 0 {
		r.sequence = p.Sequence
	}
	if r.pending.Digit != 0 {
		r.pending.Duration = max(r.pending.Duration, time.Duration(latest.duration)*time.Second/time.Duration(p.Rate))
	}
	if end {
		ended[1], r.pending = r.pending, Event{}
	}
	return began, ended
}

// find returns the index of a packet's event in recent, or -1.
func (r *Events) find(p EventPacket, digit byte, end bool) int {
	if latest := r.recent[0]; p.Marker && !end && latest.ended && p.Timestamp == latest.start && int16(p.Sequence-r.sequence) >= 0 {
		return -1 // a sender without audio may use one timestamp for all its events
	}
	for i := range r.recent {
		if s := &r.recent[i]; s.digit == digit && s.has(p, end) {
			return i
		}
	}
	return -1
}

func (r *Events) push(p EventPacket, digit byte) {
	copy(r.recent[1:], r.recent[:])
	r.recent[0], r.sequence = segment{digit: digit, ssrc: p.SSRC, start: p.Timestamp}, p.Sequence
}

// Expire returns the current event if its packets have stopped without an end.
func (r *Events) Expire(now time.Time) (e Event) {
	if r.pending.Digit != 0 && now.Sub(r.updated) >= eventTimeout {
		e, r.pending = r.pending, Event{}
	}
	return e
}
