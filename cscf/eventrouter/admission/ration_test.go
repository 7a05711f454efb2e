package admission

import (
	"net/netip"
	"testing"
	"time"

	"bellwether/cscf/eventrouter"
)

func TestAFloodLeavesOthersTheirRation(t *testing.T) {
	sender := func(host, port int) netip.AddrPort {
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(host >> 8), byte(host)}), uint16(port))
	}
	many := func(i int) netip.AddrPort { return sender(1+i, 1) }
	for _, tt := range []struct {
		name          string
		class         eventrouter.Class
		from          func(i int) netip.AddrPort
		bound, victim bool // whether they are registered
		first, later  int  // what the flood gets in a second
	}{
		{"of another class", eventrouter.Invite, many, true, true, 100, 100},
		{"of strangers", eventrouter.Message, many, false, true, 100, 100},
		{"of a phone at the same address", eventrouter.Message, func(int) netip.AddrPort { return sender(0, 2) }, true, true, 50, 0},
		{"of a stranger with many ports", eventrouter.Message, func(i int) netip.AddrPort { return sender(1, i) }, false, false, 50, 0},
	} {
		var r Ration
		now := time.Now()
		for _, want := range []int{tt.first, tt.later, tt.later} {
			flood, modest := 0, 0
			for i := range 1000 {
				if r.Take(tt.class, tt.from(i), tt.bound, now) {
					flood++
				}
				if i%25 == 24 && r.Take(eventrouter.Message, sender(0, 1), tt.victim, now) {
					modest++
				}
				now = now.Add(time.Millisecond)
			}
			if flood != want || modest != 40 {
				t.Errorf("a flood %s gets %d in a second, want %d; a modest sender %d of 40", tt.name, flood, want, modest)
			}
		}
		if !r.Take(tt.class, tt.from(0), tt.bound, now.Add(time.Second)) {
			t.Errorf("a second after a flood %s its sender is still refused", tt.name)
		}
	}
}
