package monitor

import (
	"testing"
	"time"
)

func TestANodeFlapsWhenNoneOfItsLinksLasts(t *testing.T) {
	start := time.Unix(1e9, 0)
	// renewed returns the start of a link that is replaced every 2 s, in the given phase.
	renewed := func(phase, at time.Duration) time.Time {
		return start.Add((at + phase).Truncate(2*time.Second) - phase)
	}
	for name, c := range map[string]struct {
		oldest func(at time.Duration) time.Time
		want   bool
	}{
		"one link lasts":             {func(time.Duration) time.Time { return start }, false},
		"all end between two looks":  {func(at time.Duration) time.Time { return renewed(0, at) }, true},
		"all are replaced only once": {func(at time.Duration) time.Time { return start.Add(min(at.Truncate(time.Second), time.Second)) }, false},
		"two end in turns": {func(at time.Duration) time.Time {
			front, worker := renewed(0, at), renewed(time.Second, at)
			if front.Before(worker) {
				return front
			}
			return worker
		}, true},
	} {
		line, at := timeline{nodes: map[string]*nodeEvents{}}, time.Duration(0)
		for ; at < 10*time.Second; at += 500 * time.Millisecond {
			line.note("n2", func(n *nodeEvents) { n.noteLinks(true, c.oldest(at), start.Add(at)) })
		}
		if got := line.flaps("n2", start.Add(at)); got != c.want {
			t.Errorf("%s: flaps is %v, want %v", name, got, c.want)
		}
	}
}
