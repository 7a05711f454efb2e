package relay

import (
	"bytes"
	"slices"

	"bellwether/media/codec/g711"
	"bellwether/media/codec/g722"
	"bellwether/media/offer"
	"bellwether/media/relay/session"
	"bellwether/media/stream/reception"
)

const (
	quietLevel = 100 // of a sample: -50 dB
	quietSize  = 8   // of a payload that only describes silence

	g722PT, firstDynamicPT = 9, 96
	maxJudged              = 480 // bytes of G.711 or G.722: 60 ms
)

// isAudible judges a packet for the side's peer. Many phones keep sending silence while they hold.
func (s *side) isAudible(packet []byte) bool {
	var pcm [2 * maxJudged]int16
	payload, pt := payloadOf(packet), packet[1]&0x7f
	switch law, start := g711.Law(pt), payload[:min(len(payload), maxJudged)]; {
	case law.Valid():
		return isLoud(law.Decode(pcm[:0], start))
	case pt == g722PT:
		if s.player.holder == nil {
			s.player.holder = new(g722Stream)
		}
		return isLoud(s.player.holder.decode(pcm[:0], start))
	case len(payload) <= quietSize, pt == reception.ComfortNoise:
		return false
	}
	return !s.getsOpus(pt) || isActiveOpus(payload)
}

// g722Stream follows what a holder sends.
type g722Stream struct {
	decoder g722.Decoder
	last    []byte
}

// decode skips a repeated frame. That is stored silence, on which a decoder drifts.
func (s *g722Stream) decode(pcm []int16, frame []byte) []int16 {
	if bytes.Equal(frame, s.last) {
		return pcm
	}
	s.last = append(s.last[:0], frame...)
	return s.decoder.Decode(pcm, frame)
}

func isLoud(pcm []int16) bool {
	return slices.ContainsFunc(pcm, func(v int16) bool { return v > quietLevel || v < -quietLevel })
}

// getsOpus reports whether a payload type of the other peer is Opus.
func (s *side) getsOpus(pt uint8) bool {
	if s.converter == nil {
		return pt >= firstDynamicPT && s.Play.Format.Name == offer.Opus
	}
	return slices.ContainsFunc(s.other.Sends, func(f session.Format) bool { return f.PT == pt && f.Name == offer.Opus })
}

// isActiveOpus needs no decoder, since a frame begins with its encoder's verdict: SILK's flag for
// voice activity, or CELT's for silence (RFC 6716 §4.2.3, §4.3).
func isActiveOpus(payload []byte) bool {
	frame := firstOpusFrame(payload)
	if len(frame) < 2 {
		return false
	}
	if onlyCELT := payload[0]&0x80 != 0; onlyCELT {
		return frame[0] != 0xff || frame[1] < 0xfe
	}
	return frame[0]&0x80 != 0
}

// firstOpusFrame returns what follows the header of a packet (RFC 6716 §3.2).
func firstOpusFrame(payload []byte) []byte {
	next := func() byte {
		b := at(payload, 0)
		payload = payload[min(1, len(payload)):]
		return b
	}
	lengths := 0
	switch next() & 3 {
	case 2:
		lengths = 1
	case 3:
		count := next()
		for padded := count&0x40 != 0; padded; {
			padded = next() == 255
		}
		if variable := count&0x80 != 0; variable {
			lengths = int(count&0x3f) - 1
		}
	}
	for range lengths {
		if next() >= 252 {
			next()
		}
	}
	return payload
}
