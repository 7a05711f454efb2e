package coordinator

import (
	"testing"
	"time"

	"bellwether/controller/failover"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/ha/lease"
)

// What a leader does not see it does not judge: a majority that is silent, as
// when everything stood still, says nothing about single nodes.
func TestALeaderThatHearsNoMajorityFindsNobodySilent(t *testing.T) {
	const ms = time.Millisecond
	s := sight{last: 1000 * ms}
	for _, tt := range []struct {
		name         string
		now          time.Duration
		asked        time.Duration // confirmed at now; 0: nothing was
		clear, later bool          // at now, and 200 ms later
	}{
		{"it was just elected", 1100 * ms, 0, true, true},
		{"a majority answers", 1300 * ms, 1280 * ms, true, true},
		{"it has been silent for half a second", 1800 * ms, 0, false, false},
		{"an answer to an old question", 2500 * ms, 1320 * ms, false, false},
		{"a majority answers again: the nodes can be late yet", 2540 * ms, 2505 * ms, false, true},
	} {
		if tt.asked != 0 {
			s.confirmed(tt.asked, tt.now)
		}
		if s.clear(tt.now) != tt.clear || s.clear(tt.now+200*ms) != tt.later {
			t.Errorf("%s: %v, then %v", tt.name, s.clear(tt.now), s.clear(tt.now+200*ms))
		}
	}
}

func TestWhoLosesSomethingGetsNoLeaseMeanwhile(t *testing.T) {
	r := &reign{workers: lease.Begin(1, 0, 0), fronts: lease.Begin(1, 0, 0), heard: map[string]hearing{}, measured: map[string]hearing{}, fenced: map[string]int{}, silenced: map[string]int{}}
	granted := func(node string, front bool) bool {
		return r.answer(&renewal{msg: rpc.RenewMsg{Node: node, Instance: 1}, front: front, came: 1}, 1, state.New()).Granted
	}
	act := failover.Actions{Fenced: []string{"n1"}, Commands: []state.Command{{MoveAddress: &state.MoveAddress{Node: "n3", From: "n2", To: "n1"}}}}
	for _, by := range []int{1, -1} {
		r.fence(act, by)
		for _, node := range []string{"n1", "n2"} {
			worker, front := granted(node, false), granted(node, true)
			if worker != (by < 0 || node != "n1") || front != (by < 0 || node != "n2") {
				t.Errorf("%s, %+d: worker process %v, front %v", node, by, worker, front)
			}
		}
	}
}
