package monitor

import (
	"slices"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// One that comes again is news, so somebody has to acknowledge it again.
func TestAnAcknowledgementEndsWithItsAlarm(t *testing.T) {
	const down, cut = "node_down:n2@n2", "way_cut:n2/n3@n2" // critical, and not
	acks := slices.Values([]state.AckAlarm{{Key: down, By: "root@n1"}, {Key: cut, By: "root@n1"}, {Key: "drained:p3@n3", By: "root@n1"}})
	ours := func(node string) bool { return node == "n2" }
	e, begun := ended{}, time.Unix(1000, 0)
	for _, s := range []struct {
		after time.Duration
		there bool
		over  []string
	}{
		{0, true, nil},
		{10 * time.Second, false, []string{down}},
		{60 * time.Second, true, nil}, // it is back, as one that flaps
		{70 * time.Second, false, []string{down}},
		{120 * time.Second, false, []string{down}},
		{130 * time.Second, false, []string{down, cut}},
		{140 * time.Second, false, []string{down, cut}}, // it could not be taken back
	} {
		there := []api.Alarm{{Key: "drained:p1@n1"}}
		if s.there {
			there = append(there, api.Alarm{Key: down}, api.Alarm{Key: cut})
		}
		if over := slices.Sorted(slices.Values(e.see(acks, there, ours, begun.Add(s.after)))); !slices.Equal(over, s.over) {
			t.Errorf("after %v: %v is over, want %v", s.after, over, s.over)
		}
	}
	if e.see(slices.Values([]state.AckAlarm(nil)), nil, ours, begun.Add(time.Hour)); len(e) > 0 {
		t.Errorf("%v is remembered, and nothing is acknowledged", e)
	}
}
