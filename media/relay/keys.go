package relay

import (
	"encoding/binary"
	"slices"
	"time"

	"bellwether/media/relay/session"
	"bellwether/media/stream"
)

const (
	minKey, maxKey = 4 * frameTime, time.Second // the longest fits the 16 bits of a duration at 48 kHz
	keyPause       = 4 * frameTime
	// sameKey is how far apart the INFO and the event of a phone that sends both may be.
	sameKey = time.Second
)

// keySender sends the keys of session.Side.Keys as telephone events (RFC 4733).
type keySender struct {
	number    uint64 // of the last key that was queued
	queue     []session.Key
	sent      int // packets of queue[0]
	timestamp uint32
	ended     time.Time

	// By event code: when the other peer's own event last passed, and when its INFO last came.
	passed, queued [len(stream.Digits)]int64 // Unix milliseconds
}

func (s *side) queueKeys(now time.Time) {
	k := &s.keys
	for _, key := range s.Keys {
		if key.Number <= k.number {
			continue
		}
		k.number = key.Number
		if code, ok := stream.EventCode(key.Digit); ok && !isRecent(k.passed[code], now) && len(k.queue) < session.MaxKeys {
			k.queue, k.queued[code] = append(k.queue, key), now.UnixMilli()
		}
	}
	if s.Events.Rate == 0 {
		k.queue, k.sent = nil, 0
	}
}

func isRecent(at int64, now time.Time) bool {
	return uint64(now.UnixMilli()-at) < uint64(sameKey.Milliseconds())
}

// sendKey sends the next packet of a key, if one is due.
func (s *side) sendKey(now time.Time) bool {
	k, payloadType := &s.keys, s.Events.PT
	if len(k.queue) == 0 || s.player.due.Sub(k.ended) < keyPause {
		return false
	}
	if k.sent == 0 {
		k.timestamp, payloadType = s.player.timestamp(s.rate), payloadType|0x80
	}
	k.sent++
	elapsed, duration := time.Duration(k.sent)*frameTime, min(max(k.queue[0].Duration, minKey), maxKey)
	payload := stream.EventPayload(k.queue[0].Digit, min(elapsed, duration), s.Events.Rate, elapsed >= duration)
	if s.emit(payloadType, k.timestamp, payload[:], now); elapsed >= duration+(stream.EndPackets-1)*frameTime {
		k.queue, k.sent, k.ended = k.queue[1:], 0, s.player.due
	}
	return true
}

// withholds reports whether an RTP packet that has arrived at a side with Splice ends here.
func (s *side) withholds(packet []byte, now time.Time) bool {
	to, payloadType := s.other, packet[1]&0x7f
	switch {
	case slices.Contains(s.ReportEvents, payloadType):
		s.receiveEvent(packet, now)
		return true
	case to.Play.Sound != "" && to.replaces(packet, now):
		return true
	case payloadType == to.Events.PT && to.Events.Rate != 0:
		return to.keys.withholdsEvent(payloadOf(packet), now)
	}
	return to.keys.sent > 0
}

// withholdsEvent lets a key through once, by the way that it has taken first.
func (k *keySender) withholdsEvent(payload []byte, now time.Time) bool {
	if len(payload) == 0 || int(payload[0]) >= len(k.queued) {
		return k.sent > 0
	}
	if code := payload[0]; isRecent(k.queued[code], now) {
		k.queued[code] = now.UnixMilli()
		return true
	} else if k.sent == 0 {
		k.passed[code] = now.UnixMilli()
	}
	return k.sent > 0
}

func (s *side) receiveEvent(packet []byte, now time.Time) {
	_, ended := s.events.Receive(stream.EventPacket{
		SSRC: binary.BigEndian.Uint32(packet[8:]), Timestamp: binary.BigEndian.Uint32(packet[4:]), Sequence: binary.BigEndian.Uint16(packet[2:]),
		Marker: packet[1]&0x80 != 0, Payload: payloadOf(packet), Rate: s.Events.Rate,
	}, now)
	for _, e := range ended {
		s.reportKey(e, now)
	}
}

// reportKey adds a key to the call's reports. Each costs a poll and a SIP request, so a second has at most MaxKeys.
func (s *side) reportKey(e stream.Event, now time.Time) {
	c := s.call
	if e.Digit == 0 {
		return
	}
	number := at(c.keys, max(len(c.keys)-1, 0)).Number + 1
	if number%session.MaxKeys == 1 {
		if now.Sub(c.keysSince) < time.Second {
			return
		}
		c.keysSince = now
	}
	c.keys = session.AppendKey(c.keys, session.Key{Number: number, Digit: e.Digit, Duration: e.Duration, FromCore: slices.Index(c.sides, s)%2 == 1})
	c.changed()
	c.gateway.signalKeys()
}

// omit takes a packet that is not sent, so that the receiver sees no loss.
func (s *splice) omit(packet []byte) {
	if binary.BigEndian.Uint32(packet[8:]) == s.SSRC && binary.BigEndian.Uint16(packet[2:]) == uint16(s.Highest+1) {
		s.Highest, s.SeqOffset, s.run = s.Highest+1, s.SeqOffset-1, 0
	}
}
