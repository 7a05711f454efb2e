package relay

import (
	"bytes"
	"testing"
	"time"

	"github.com/pion/rtp"

	"bellwether/media/codec"
	"bellwether/media/codec/tone"
	"bellwether/media/relay/session"
	"bellwether/media/stream"
)

// speaker is a peer with one codec.
type speaker struct {
	*phone
	format, events session.Format
	next, last     rtp.Header // to send; received
}

func newSpeaker(p *phone, side *session.Side, format, events session.Format) *speaker {
	side.Splice, side.Codec, side.Events, side.Sends = true, format, events, []session.Format{format, events}
	return &speaker{phone: p, format: format, events: events, next: rtp.Header{Version: 2, SSRC: 7, SequenceNumber: 65530, Timestamp: 1<<32 - 2000}}
}

// sends returns the packet as it arrives, which must continue the stream within gap sequence numbers.
func (s *speaker) sends(to *speaker, pt uint8, payload []byte, gap uint16) (got rtp.Packet) {
	s.t.Helper()
	s.next.PayloadType = pt
	s.next.SequenceNumber++
	packet, err := rtp.Packet{Header: s.next, Payload: payload}.Marshal()
	must(s.t, err)
	s.Send(packet)
	s.Send(packet) // a duplicate is not played
	must(s.t, got.Unmarshal(bytes.Clone(to.Receive())))
	if b := to.last; b.Version != 0 && (got.SSRC != b.SSRC || got.SequenceNumber-b.SequenceNumber-1 > gap || got.Timestamp-b.Timestamp > 2*to.format.Rate) {
		s.t.Fatalf("got %+v after %+v", got.Header, b)
	}
	to.last = got.Header
	return got
}

func (s *speaker) isHeard(n *node, to *speaker, gap uint16) {
	s.t.Helper()
	encoder, _ := codec.NewEncoder(s.format.Encoding(), codec.Narrowband)
	decoder, _ := codec.NewDecoder(to.format.Encoding(), codec.Narrowband)
	voice, frame := tone.NewGenerator(440, 8000), make([]int16, 160)
	var heard []int16
	for i := range 15 {
		n.advance(frameTime)
		voice.Fill(frame)
		payload, err := encoder.Encode(nil, frame)
		must(s.t, err)
		before := to.last
		got := s.sends(to, s.format.PT, payload, gap)
		if s.next.Timestamp, gap = s.next.Timestamp+s.format.Rate/50, 0; i > 0 {
			equal(s.t, "step of the timestamp", got.Timestamp-before.Timestamp, to.format.Rate/50)
		}
		equal(s.t, "payload type", got.PayloadType, to.format.PT)
		heard, err = decoder.Decode(heard, got.Payload)
		must(s.t, err)
	}
	if found, _ := tone.Detect(heard[len(heard)-800:], []float64{440}); found.SNR < 15 {
		s.t.Fatalf("%s has %+v", to.format.Name, found)
	}
}

func (s *speaker) presses(n *node, to *speaker) {
	s.t.Helper()
	for i := range time.Duration(5) {
		n.advance(frameTime)
		sent, want := stream.EventPayload('5', (i+1)*frameTime, s.events.Rate, i == 4), stream.EventPayload('5', (i+1)*frameTime, to.events.Rate, i == 4)
		before := to.last
		got := s.sends(to, s.events.PT, sent[:], 0)
		if got.PayloadType != to.events.PT || !bytes.Equal(got.Payload, want[:]) || got.Marker != (i == 0) || got.Marker == (got.Timestamp == before.Timestamp) {
			s.t.Fatalf("got %+v with % x after %+v, want % x", got.Header, got.Payload, before, want)
		}
	}
	s.next.Timestamp += s.format.Rate / 10
}

func TestTranscodedAudioAndKeysAreOneStreamThroughAFailover(t *testing.T) {
	n := newNode(t)
	s, described, access, core := newSession(t)
	narrow := newSpeaker(access, &described.Access, pcmu, events)
	wide := newSpeaker(core, &described.Core, session.Format{PT: 96, Name: "opus", Rate: 48000}, session.Format{PT: 97, Rate: 48000})
	must(t, n.Put(s))
	for _, pair := range [][2]*speaker{{narrow, wide}, {wide, narrow}} {
		from, to := pair[0], pair[1]
		from.isHeard(n, to, 0)
		from.presses(n, to)
		from.presses(n, to)
		from.isHeard(n, to, 0)
		n = n.failover(&s)
		from.isHeard(n, to, maxUnstored)
	}
}
