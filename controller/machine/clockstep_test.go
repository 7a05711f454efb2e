package machine

import (
	"slices"
	"sync"
	"testing"
	"time"
)

func TestEachClockStepIsReportedOnceBeforeCheckReturns(t *testing.T) {
	var steps []time.Duration
	d := NewStepDetector(func(s ClockStep) { steps = append(steps, time.Duration(s)) })
	d.Check()
	want := []time.Duration{2 * time.Second, time.Hour - 2*time.Second, -time.Hour}
	for i, offset := range []time.Duration{time.Second, 2 * time.Second, time.Hour, 0} {
		d.offset = func() time.Duration { return offset }
		var all sync.WaitGroup
		for range 4 {
			all.Go(func() {
				if d.Check(); !slices.Equal(steps, want[:i]) {
					t.Errorf("at an offset of %v the steps are %v, want %v", offset, steps, want[:i])
				}
			})
		}
		all.Wait()
	}
}

func TestAStallBetweenTheTwoClocksIsNoStep(t *testing.T) {
	d := NewStepDetector(func(s ClockStep) { t.Errorf("a step of %v", time.Duration(s)) })
	next := -time.Minute
	d.offset = func() (offset time.Duration) {
		offset, next = next, 0
		return offset
	}
	d.Check()
	d.Check()
}

func TestShiftMovesOnlyWallClockTimes(t *testing.T) {
	step, now := ClockStep(time.Hour), time.Now()
	for before, want := range map[time.Time]time.Time{{}: {}, now: now, time.Unix(100, 0): time.Unix(3700, 0)} {
		if got := step.Shift(before); !got.Equal(want) {
			t.Errorf("%v becomes %v, want %v", before, got, want)
		}
	}
}
