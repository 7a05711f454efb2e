package lease

import (
	"testing"
	"time"
)

func TestClocksAgree(t *testing.T) {
	c := Clock()
	for range 1000 {
		before := Now()
		now := c()
		if after := Now(); now < before-2*clockStep || now > after+2*clockStep {
			t.Fatalf("the clock tells %v between %v and %v", now, before, after)
		}
	}
}

// The machine sleeps, somebody sets the clock, the process stands still while it
// reads: the time since the start of the machine is always told.
func TestTheClockKnowsOfSleep(t *testing.T) {
	var boot, mono, day, stall time.Duration
	asked := 0
	c := clock(func() time.Duration {
		asked++
		boot, mono, day = boot+stall, mono+stall, day+stall
		return boot
	}, func() (time.Duration, time.Duration) { return mono, day })
	pass := func(d time.Duration) { boot, mono, day = boot+d, mono+d, day+d }
	for _, step := range []struct {
		name  string
		do    func()
		asked int
	}{
		{"at first", func() { boot, day = time.Hour, 1e6*time.Hour }, 1},
		{"awake", func() { pass(time.Second) }, 1},
		{"after a sleep", func() { boot, day = boot+time.Minute, day+time.Minute }, 2},
		{"awake again", func() { pass(time.Second) }, 2},
		{"set back", func() { day -= time.Hour }, 3},
		{"stalled while it reads", func() { day += time.Hour; stall = time.Second }, 4},
		{"afterwards", func() { stall = 0 }, 5},
		{"in the end", func() { pass(time.Second) }, 5},
	} {
		step.do()
		if now := c(); now != boot || asked != step.asked {
			t.Errorf("%s: %v, asked %d times; want %v, %d", step.name, now, asked, boot, step.asked)
		}
	}
}
