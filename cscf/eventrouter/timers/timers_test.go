package timers

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestTimersRunInTimeAndNotMuchLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New()
		var ran atomic.Int32
		all := []time.Duration{time.Millisecond, 500*time.Millisecond + 1, 32 * time.Second, time.Minute, time.Minute + 300*time.Millisecond, time.Hour}
		for round := range 10 {
			began := time.Now()
			for _, d := range all {
				l.After(d, func() {
					ran.Add(1)
					if late := time.Since(began) - d; late < 0 || late > min(d/60, time.Second) || d < farAway && late > 0 {
						t.Errorf("what is due after %v is %v late", d, late)
					}
				})
				stop := l.After(d, func() { t.Error("what was stopped runs") })
				stop()
				stop()
			}
			time.Sleep(time.Duration(round) * 123456 * time.Microsecond)
		}
		time.Sleep(2 * time.Hour)
		synctest.Wait()
		if n := int(ran.Load()); n != 10*len(all) || len(l.due) != 0 {
			t.Errorf("%d of %d ran, %d times are kept", n, 10*len(all), len(l.due))
		}
	})
}

func TestATimerStopsOthersOfItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := New()
		var mu sync.Mutex
		var stops []func()
		ran := 0
		mu.Lock()
		for range 4 {
			stops = append(stops, l.After(time.Hour, func() {
				mu.Lock()
				defer mu.Unlock()
				ran++
				for _, stop := range stops {
					stop()
				}
			}))
		}
		mu.Unlock()
		time.Sleep(2 * time.Hour)
		mu.Lock()
		defer mu.Unlock()
		if ran != 1 {
			t.Errorf("%d ran, want only the first", ran)
		}
	})
}

// BenchmarkTimers is a deadline that is set and stopped, beside 100,000 others.
func BenchmarkTimers(b *testing.B) {
	l := New()
	for i := range 100_000 {
		l.After(time.Hour+time.Duration(i)*time.Second/100, func() {})
	}
	b.ReportAllocs()
	for b.Loop() {
		l.After(32*time.Second, func() {})()
	}
}
