package relay

import (
	"bytes"
	"encoding/binary"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/pion/rtcp"
)

// numbers returns the SSRC, sequence number and timestamp of an RTP packet.
func numbers(b []byte) [3]uint32 {
	return [3]uint32{binary.BigEndian.Uint32(b[8:]), uint32(binary.BigEndian.Uint16(b[2:])), binary.BigEndian.Uint32(b[4:])}
}

func stamped(b []byte, timestamp uint32) []byte {
	binary.BigEndian.PutUint32(b[4:], timestamp)
	return b
}

func event(ssrc uint32, n int, timestamp uint32) []byte {
	b := stamped(audio(ssrc, n), timestamp)[:eventSize]
	b[1] = 101
	return b
}

func marshal(t testing.TB, packets ...rtcp.Packet) []byte {
	b, err := rtcp.Marshal(packets)
	must(t, err)
	return b
}

func TestATrunkGetsOneStream(t *testing.T) {
	type step struct { // 20 ms after the one before
		packet     []byte // nil: the gateway fails
		seq, frame uint32 // at the trunk; 0: dropped
	}
	for name, steps := range map[string][]step{
		"a new source steps back":             {{audio(2, 500), 1001, 1001}, {audio(2, 501), 1002, 1002}},
		"a new source wraps":                  {{audio(2, 65535), 1001, 1001}, {audio(2, 65536), 1002, 1002}},
		"the source restarts":                 {{audio(1, 5), 1001, 1001}, {audio(1, 20000), 1002, 1002}},
		"only its sequence numbers step back": {{stamped(audio(1, 990), 160*1001), 1001, 1001}},
		"only its timestamps jump":            {{stamped(audio(1, 1001), 7), 1001, 1001}, {stamped(audio(1, 1002), 1e9), 1002, 1002}},
		"loss and reordering stay visible":    {{audio(2, 50), 1001, 1001}, {audio(2, 53), 1004, 1004}, {audio(2, 51), 1002, 1002}, {audio(2, 49), 0, 0}},
		"a transfer interrupts a key":         {{event(1, 1001, 160*1001), 1001, 1001}, {event(1, 1002, 160*1001), 1002, 1001}, {audio(2, 5), 1003, 1003}},
		"a key has its own SSRC":              {{event(2, 7, 99), 1001, 1001}, {audio(1, 1001), 1002, 1001}, {event(2, 8, 99), 1003, 1001}},
		"the gateway fails after a transfer":  {{audio(2, 500), 1001, 1001}, {}, {audio(2, 502), 1003, 1003}, {audio(3, 9), 1004, 1004}},
		"the source changes during the gap":   {{}, {audio(2, 500), 1000 + maxUnstored, 1002}, {audio(2, 501), 1001 + maxUnstored, 1003}},
		"the source restarts during the gap":  {{}, {audio(1, 999), 1000 + maxUnstored, 1002}},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			s, stream, trunk, phone := newSession(t)
			stream.Core.Splice = true
			must(t, n.Put(s))
			passes(t, phone, trunk, audio(1, 1000))
			for _, step := range steps {
				switch n.advance(frameTime); {
				case step.packet == nil:
					n = n.failover(&s)
				case step.seq == 0:
					n.drops(phone, step.packet)
				default:
					phone.Send(step.packet)
					equal(t, "SSRC, sequence number and timestamp", numbers(trunk.Receive()), [3]uint32{1, step.seq, 160 * step.frame})
				}
			}
		})
	}
}

func TestAStoredSpliceWithoutSequenceNumbersContinues(t *testing.T) {
	n := newNode(t)
	s, stream, trunk, phone := newSession(t)
	stream.Core.Splice = true
	var err error
	s.Resume, err = cbor.Marshal([]map[int]map[int]int64{{}, {5: {1: 2, 2: 7, 3: 167, 4: n.clock.Add(-time.Minute).UnixMilli()}}})
	must(t, err)
	must(t, n.Put(s))
	phone.Send(audio(2, 3001))
	equal(t, "numbers", numbers(trunk.Receive()), [3]uint32{2, 3001, 160*3001 + 7})
}

func TestRTCPAgreesWithTheSplicedStream(t *testing.T) {
	n := newNode(t)
	s, stream, trunk, phone := newSession(t)
	stream.Core.Splice, stream.Core.Mux, stream.Access.Mux = true, true, true
	must(t, n.Put(s))
	becomes := func(from, to peer, sent, want []byte) {
		t.Helper()
		from.Send(sent)
		if got := to.Receive(); !bytes.Equal(got, want) {
			t.Fatalf("got % x, want % x", got, want)
		}
	}
	about := func(ssrc, highest, lost uint32) []byte {
		return marshal(t, &rtcp.ReceiverReport{SSRC: 9, Reports: []rtcp.ReceptionReport{{SSRC: ssrc, LastSequenceNumber: highest, TotalLost: lost}}})
	}
	passes(t, phone, trunk, audio(1, 1000))
	passes(t, trunk, phone, about(1, 1000, 5))
	phone.Send(audio(2, 50))
	equal(t, "marker", trunk.Receive()[1], 0x80)
	name, blocks := rtcp.NewCNAMESourceDescription(1, "00000001"), []rtcp.ReceptionReport{{SSRC: 9, Jitter: 3}}
	becomes(phone, trunk,
		marshal(t, &rtcp.SenderReport{SSRC: 1, Reports: blocks}, rtcp.NewCNAMESourceDescription(1, "alice"), &rtcp.Goodbye{Sources: []uint32{1}}),
		marshal(t, &rtcp.ReceiverReport{SSRC: 1, Reports: blocks}, name))
	becomes(phone, trunk,
		marshal(t, &rtcp.SenderReport{SSRC: 2, NTPTime: 8, RTPTime: 160 * 50, PacketCount: 1, OctetCount: 160}, rtcp.NewCNAMESourceDescription(2, "bob")),
		marshal(t, &rtcp.SenderReport{SSRC: 1, NTPTime: 8, RTPTime: 160 * 1001, PacketCount: 2, OctetCount: 320}, name))
	becomes(trunk, phone, about(1, 1001, 6), about(2, 50, 1))
}

func FuzzSplicedRTCP(f *testing.F) {
	f.Add(marshal(f, &rtcp.SenderReport{SSRC: 2}, rtcp.NewCNAMESourceDescription(2, "bob"), &rtcp.Goodbye{}))
	f.Fuzz(func(t *testing.T, compound []byte) {
		var s splice
		s.apply(audio(1, 1), 8000, time.Now())
		if out := s.forward(nil, compound); len(out) > len(compound)+12 || len(out) > 0 && binary.BigEndian.Uint32(out[4:]) != 1 {
			t.Errorf("got % x", out)
		}
	})
}
