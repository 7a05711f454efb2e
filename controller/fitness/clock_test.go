package fitness

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

func TestTheClockThatOthersContradictIsNamed(t *testing.T) {
	const hours, days = 2 * time.Hour, 40 * 24 * time.Hour
	type node struct {
		ahead                 time.Duration
		stepped, synchronized bool
	}
	for _, c := range []struct {
		name  string
		nodes []node
		delay time.Duration
		want  []string
	}{
		{"a lone node is right", []node{{ahead: days, stepped: true}}, 0, nil},
		{"a slow network is no skew", []node{{}, {}, {}}, time.Minute, nil},
		{"nor are some seconds", []node{{}, {ahead: 4 * time.Second}, {}}, 0, nil},
		{"one of three is ahead", []node{{}, {ahead: hours, synchronized: true}, {}}, time.Second,
			[]string{"the clock of node n2 is 2h0m ahead of that of n1 and n3"}},
		{"one of three is behind", []node{{stepped: true}, {}, {ahead: -days}}, 0,
			[]string{"the clock of node n3 is 40 days behind that of n1 and n2"}},
		{"of two, the one that was set", []node{{}, {ahead: hours, stepped: true}}, 0,
			[]string{"the clock of node n2 is 2h0m ahead of that of n1"}},
		{"unless NTP has set it", []node{{}, {ahead: hours, stepped: true, synchronized: true}}, 0,
			[]string{"the clock of node n1 is 2h0m behind that of n2"}},
		{"or else both", []node{{}, {ahead: 9 * time.Second}}, 0,
			[]string{"the clock of node n1 is 9s behind that of n2", "the clock of node n2 is 9s ahead of that of n1"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			name := func(i int) string { return fmt.Sprint("n", i+1) }
			clocks := func(but int) map[string]WallClock {
				all := map[string]WallClock{}
				for i, n := range c.nodes {
					all[name(i)] = WallClock{Ahead: map[string]time.Duration{}, Stepped: n.stepped, Synchronized: n.synchronized}
					for j, other := range c.nodes {
						all[name(i)].Ahead[name(j)] = max(0, other.ahead-n.ahead-c.delay)
					}
				}
				delete(all, name(but))
				return all
			}
			var got []string
			for i := range c.nodes {
				tracker := NewTracker(name(i))
				for now := range 8 { // and two seconds for the messages
					tracker.Observe(time.Duration(now)*time.Second, ClockReading{name(i), clocks(-1)[name(i)], clocks(i)})
				}
				r := tracker.Report()
				if r.Level() == Warning {
					got = append(got, r.Worst().Text)
				}
				if outvoted := r.ClockOffset.Abs() > maxSkew; outvoted != (r.Level() == Warning) {
					t.Errorf("%s is %v with an offset of %v", name(i), r.Level(), r.ClockOffset)
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
