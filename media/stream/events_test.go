package stream

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestEachEventBeginsAndEndsOnce(t *testing.T) {
	// A packet is its digit, m (marked), f (further) or e (end), its timestamp and its duration.
	for name, tt := range map[string]struct{ packets, want string }{
		"the last end packet slips":              {"0m0+160 0e0+800 0e160+800 0m1600+160 0e1600+800 0e1760+800", "00"},
		"it slips by the whole duration":         {"1m0+160 1e0+800 1e800+800", "1"},
		"every packet slips":                     {"1m0+0 1f160+160 1f320+320 1e480+480 1e640+480 1e800+480", "1"},
		"a slipped packet is late":               {"1m0+160 1e0+800 2m1600+160 1e160+800 2e1600+800", "12"},
		"a slipped packet is early":              {"1e160+800 1e0+800", "1"},
		"the first packets of a repeat are lost": {"1m0+160 1e0+800 1e160+800 1e1120+800", "11"},
		"a repeat without pause or marker":       {"1m0+160 1e0+800 1f800+320 1e800+800", "11"},
		"the end and the next marker are lost":   {"1m0+160 1e1200+1600", "11"},
		"the timestamp wraps":                    {"1m4294967200+160 1e4294967200+800 1e64+800", "1"},
		"a long key has segments":                {"1m0+160 1f0+65535 1f65535+160 1f131070+160 1e131070+800", "1"},
		"one timestamp serves all keys":          {"1m0+160 1e0+800 1m0+160 1e0+800", "11"},
		"no end arrives":                         {"1m0+160", "1"},
	} {
		var r Events
		var began, ended []byte
		for i, text := range strings.Fields(tt.packets) {
			p := EventPacket{Sequence: uint16(i), Marker: text[1] == 'm', Rate: 8000}
			var duration int
			if _, err := fmt.Sscanf(text[2:], "%d+%d", &p.Timestamp, &duration); err != nil {
				t.Fatal(err)
			}
			p.Payload = []byte{text[0] - '0', map[byte]byte{'e': 0x80}[text[1]], byte(duration >> 8), byte(duration)}
			digit, over := r.Receive(p, time.Time{})
			began, ended = append(began, digit), append(ended, over[0].Digit, over[1].Digit)
		}
		ended = append(ended, r.Expire(time.Time{}.Add(eventTimeout)).Digit)
		if got := strings.ReplaceAll(fmt.Sprintf("%s %s", began, ended), "\x00", ""); got != tt.want+" "+tt.want {
			t.Errorf("%s: began and ended %q, want %q", name, got, tt.want)
		}
	}
}

func FuzzEvents(f *testing.F) {
	f.Add([]byte{1, 0x80, 0, 160}, uint32(160), uint32(8000), true)
	f.Fuzz(func(t *testing.T, payload []byte, timestamp, rate uint32, marker bool) {
		var r Events
		p := EventPacket{Timestamp: timestamp, Marker: marker, Payload: payload, Rate: rate}
		r.Receive(p, time.Time{})
		if began, ended := r.Receive(p, time.Time{}); began != 0 || ended != [2]Event{} {
			t.Errorf("a duplicate gives %q, %v", began, ended)
		}
	})
}
