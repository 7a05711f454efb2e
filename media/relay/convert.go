package relay

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"bellwether/media/codec/amr"
	"bellwether/media/relay/session"
	"bellwether/media/relay/transcode"
	"bellwether/media/stream/reception"
)

const (
	commonRate = 48000 // a multiple of every RTP clock
	// maxConverted is how many packets of a peer are transcoded in a second. Opus can have 400.
	maxConverted = 500
	eventEnd     = 0x80 // in the second byte of a telephone event
)

// converter is the source of a side's RTP in a transcoded call. Like a player it has its own
// numbers, and its packets pass the splice of the other side.
type converter struct {
	id    uint32 // in Gateway.converting
	codec transcode.Codec
	ssrc  uint32
	seq   uint16

	request amr.Request // of the side's own peer

	audio    arrival
	position int64 // of audio, at commonRate

	event           arrival
	eventStart      int64 // as position
	eventBefore     int64 // the duration of its earlier segments, by the sender's clock
	eventCode       byte
	eventInProgress bool

	second  time.Time // in which packets counts
	packets int
}

// arrival describes a packet of the other peer.
type arrival struct {
	ssrc, timestamp uint32
	seq             uint16
	at              time.Time
}

// repeats reports whether a is no newer than last.
func (a arrival) repeats(last arrival) bool {
	return a.ssrc == last.ssrc && last.seq-a.seq < maxMisorder && a.at.Sub(last.at) < maxDelay
}

// CodecCheckDelay keeps CheckCodecs out of a node's start: a fork holds every socket and lock for a moment.
const CodecCheckDelay = 30 * time.Second

// CheckCodecs tries the codec process in the background, so that CodecsDown knows before the first call.
func (g *Gateway) CheckCodecs() {
	g.control.Lock()
	defer g.control.Unlock()
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.closed {
		g.openTranscoder()
		g.transcoder.Check()
	}
}

// CodecsDown reports whether the codec process cannot start.
func (g *Gateway) CodecsDown() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.transcoder.Down()
}

// HasAMR reports whether the AMR program is installed.
func (g *Gateway) HasAMR() bool { return amr.Installed() }

// CountRefusals adds those of an ALG to the Totals.
func (g *Gateway) CountRefusals(more session.Refusals) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.refused.CPU += more.CPU
	g.refused.CodecProcess += more.CodecProcess
}

func (g *Gateway) openTranscoder() {
	if g.transcoder == nil {
		g.transcoder, g.converting = transcode.New(g.sendConverted, g.config.Log), map[uint32]*side{}
	}
}

// configureConverter follows configure.
func (s *side) configureConverter(now time.Time) {
	g := s.call.gateway
	codec, wanted := transcode.Lookup(s.Codec.Encoding())
	if !wanted && s.converter == nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !wanted {
		delete(g.converting, s.converter.id)
		s.converter = nil
		return
	}
	g.openTranscoder()
	if s.converter == nil {
		s.converter = &converter{id: g.newConverterID(), audio: arrival{at: now}}
		g.converting[s.converter.id] = s
	}
	if c := s.converter; c.ssrc == 0 || c.codec != codec { // a new source, since the clock may differ
		c.codec, c.ssrc, c.request = codec, rand.Uint32()|1, 0
	}
}

// newConverterID is random, so that the costly direction of calls is spread over the child's goroutines.
func (g *Gateway) newConverterID() uint32 {
	for {
		if id := rand.Uint32(); id != 0 && g.converting[id] == nil {
			return id
		}
	}
}

// convert takes an RTP packet that has arrived at s, in place of withholds. It reports false for
// one that is dropped.
func (s *side) convert(packet []byte, now time.Time) bool {
	to, c, payloadType := s.other, s.other.converter, packet[1]&0x7f
	if now.Sub(c.second) >= time.Second {
		c.second, c.packets = now, 0
	}
	i := slices.IndexFunc(s.Sends, func(f session.Format) bool { return f.PT == payloadType && f.Rate != 0 })
	switch c.packets++; {
	case c.packets > maxConverted:
		return false
	case slices.Contains(s.ReportEvents, payloadType):
		s.receiveEvent(packet, now)
		return true
	case i < 0, to.Play.Sound != "" && to.replaces(packet, now): // the former is comfort noise or a keepalive
		return true
	}
	a := arrival{binary.BigEndian.Uint32(packet[8:]), binary.BigEndian.Uint32(packet[4:]), binary.BigEndian.Uint16(packet[2:]), now}
	from, isAudio := transcode.Lookup(s.Sends[i].Encoding())
	switch {
	case !isAudio:
		return to.convertEvent(a, packet, s.Sends[i].Rate)
	case a.repeats(c.audio):
		return false
	case a.ssrc == c.audio.ssrc:
		c.position += int64(int32(a.timestamp-c.audio.timestamp)) * commonRate / int64(s.Sends[i].Rate)
	default:
		c.position = c.positionAt(now)
	}
	c.audio = a
	payload := payloadOf(packet)
	if format, ok := from.AMRFormat(); ok && s.converter != nil {
		s.converter.request = format.RequestIn(payload, s.converter.request)
	}
	return s.call.gateway.transcoder.Convert(transcode.Frame{
		Stream: c.id, From: from, To: c.codec, Timestamp: to.timestampOf(c.position), Payload: payload, Request: c.request,
	})
}

func (c *converter) positionAt(now time.Time) int64 {
	return c.position + reception.Ticks(max(now.Sub(c.audio.at).Truncate(frameTime), frameTime), commonRate)
}

func (s *side) timestampOf(position int64) uint32 {
	return uint32(position * int64(s.rate) / commonRate)
}

// convertEvent sends the other peer's telephone event, whose clock has rate Hz, by this peer's clock.
func (s *side) convertEvent(a arrival, packet []byte, rate uint32) bool {
	c, payload, payloadType := s.converter, payloadOf(packet), s.Events.PT
	if len(payload) < eventSize-headerSize || a.repeats(c.event) {
		return false
	}
	if s.Events.Rate == 0 || s.keys.withholdsEvent(payload, a.at) {
		return true
	}
	switch same := a.ssrc == c.event.ssrc && payload[0] == c.eventCode; {
	case same && a.timestamp == c.event.timestamp:
	case same && c.eventInProgress && packet[1]&0x80 == 0 && a.at.Sub(c.event.at) < maxDelay: // a long one (RFC 4733 §2.5.1.3)
		c.eventBefore += int64(a.timestamp - c.event.timestamp)
	default:
		start := c.positionAt(a.at)
		if ahead := c.eventStart - start; ahead >= 0 && ahead < commonRate { // keys in a burst
			start = c.eventStart + reception.Ticks(frameTime, commonRate)
		}
		c.eventStart, c.eventBefore, payloadType = start, 0, payloadType|0x80
	}
	c.event, c.eventCode, c.eventInProgress = a, payload[0], payload[1]&eventEnd == 0
	duration := min((c.eventBefore+int64(binary.BigEndian.Uint16(payload[2:])))*int64(s.Events.Rate)/int64(rate), math.MaxUint16)
	c.seq++
	s.emitAs(c.ssrc, c.seq, payloadType, s.timestampOf(c.eventStart), []byte{payload[0], payload[1], byte(duration >> 8), byte(duration)}, a.at)
	return true
}

// sendConverted takes a result of the transcoder.
func (g *Gateway) sendConverted(f transcode.Frame) {
	g.mu.RLock()
	s := g.converting[f.Stream]
	g.mu.RUnlock()
	if s == nil {
		return
	}
	defer s.call.lock().unlock()
	if s.converter != nil && s.converter.id == f.Stream && s.converter.codec == f.To && s.keys.sent == 0 {
		s.converter.seq++
		s.emitAs(s.converter.ssrc, s.converter.seq, s.Codec.PT, f.Timestamp, f.Payload, g.now())
	}
}
