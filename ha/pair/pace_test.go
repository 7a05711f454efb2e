package pair

import (
	"testing"
	"time"
)

func TestWhichMessagesAreLeftOut(t *testing.T) {
	header := func() []byte { return AppendHeader(nil, 1, 2) }
	same := func(int) []byte { return AppendData(AppendAck(header(), &Ack{Group: 1}), &Data{Group: 2}) }
	for _, tt := range []struct {
		name           string
		msg            func(beat int) []byte
		heard, itsIdle bool
		want           int // of 20
	}{
		{"both are idle", same, true, true, 5},
		{"the groups change places", func(n int) []byte {
			return AppendAck(AppendAck(header(), &Ack{Group: uint32(n % 2)}), &Ack{Group: uint32(1 - n%2)})
		}, true, true, 5},
		{"the peer is busy, or of an earlier release", same, true, false, 20},
		{"the peer has fallen silent", same, false, true, 20},
		{"a position moves", func(n int) []byte { return AppendAck(header(), &Ack{Pos: uint64(n)}) }, true, true, 20},
		{"a record is retransmitted", func(int) []byte { return AppendData(header(), &Data{Items: []Item{{Kind: Put}}}) }, true, true, 20},
		{"an epoch is refused", func(int) []byte { return AppendRefusal(header(), Refusal{}) }, true, true, 20},
		{"a promise is requested", func(int) []byte { return nil }, true, true, 20},
	} {
		var p Pace
		sent := 0
		for beat := range 40 {
			now := time.Unix(1000, 0).Add(time.Duration(beat) * Heartbeat)
			if tt.heard || beat < 15 {
				p.Heard(now, tt.itsIdle)
			}
			if send, _ := p.Next(now, tt.msg(beat)); send && beat >= 20 {
				sent++
			}
		}
		if sent != tt.want {
			t.Errorf("%s: %d messages a second, want %d", tt.name, sent, tt.want)
		}
	}
}
