package workerproc

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"bellwether/controller/link/rpc"
	"bellwether/ha/pair"
)

// Partners find a way that works before they count as silent, whichever fronts
// stop to carry anything and whenever, though there is no second copy while all is
// well.
func TestPartnersFindAWayThatWorks(t *testing.T) {
	for _, cut := range [][]string{{"n1"}, {"n2"}, {"n3"}, {"n1", "n2"}, {"n2", "n3"}, {"n1", "n3"}} {
		t.Run(fmt.Sprint("without ", cut), func(t *testing.T) {
			for at := 2 * time.Second; at < 2500*time.Millisecond; at += 23 * time.Millisecond {
				for shift := time.Millisecond; shift < pair.Heartbeat; shift += 12 * time.Millisecond {
					silent, copies := heartbeats(cut, at, shift, nil)
					if silent >= pair.Recent {
						t.Errorf("cut after %v, %v apart: nothing is heard for %v", at, shift, silent)
					}
					if copies > 40 { // 40 heartbeats
						t.Errorf("%d messages a second while all is well", copies)
					}
					silent, copies = heartbeats(cut, at, shift, pair.AppendAck(pair.AppendHeader(nil, 1, 1), new(pair.Ack)))
					if silent >= pair.Missed || copies != 10 {
						t.Errorf("idle, cut after %v, %v apart: %d messages a second, then nothing for %v", at, shift, copies, silent)
					}
				}
			}
		})
	}
}

// heartbeats lets two partners talk over three fronts, of which some carry
// nothing from a moment on. It returns for how long one of them hears nothing, and
// how many messages were sent in the second before.
func heartbeats(cut []string, at, shift time.Duration, data []byte) (silent time.Duration, copies int) {
	var sides [2]partners
	n1, n2, n3 := &front{node: "n1"}, &front{node: "n2"}, &front{node: "n3"}
	near := [2][]*front{{n1, n2, n3}, {n2, n1, n3}}
	begin := time.Unix(1000, 0)
	var heard [2]time.Duration
	send := func(i int, now time.Duration) {
		m := rpc.PairMsg{Data: data}
		first, second := sides[i].route("other", near[i], &m, begin.Add(now))
		for _, f := range []*front{first, second} {
			if f == nil {
				continue
			}
			if now < at && now >= at-time.Second {
				copies++
			}
			if now < at || !slices.Contains(cut, f.node) {
				sides[1-i].took("other", f.node, m, begin.Add(now+time.Millisecond))
				silent = max(silent, now-heard[1-i])
				heard[1-i] = now
			}
		}
	}
	for now := time.Duration(0); now < at+time.Second; now += pair.Heartbeat {
		send(0, now)
		send(1, now+shift)
	}
	return max(silent, at+time.Second-min(heard[0], heard[1])), copies
}
