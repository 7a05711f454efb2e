package deadline

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func after(d time.Duration, fn func()) func() {
	t := time.AfterFunc(d, fn)
	return func() { t.Stop() }
}

func TestEachIsRemindedOfInItsSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		got := map[time.Duration][]string{}
		var mu sync.Mutex
		tab := New(after, func(names []string) {
			mu.Lock()
			defer mu.Unlock()
			got[time.Since(begin)] = names
		})
		tab.Note(Of(begin.Add(time.Minute)), "a")
		tab.Note(Of(begin.Add(time.Minute+time.Nanosecond)), "b")
		tab.Note(Of(begin.Add(time.Minute)), "c")
		tab.Note(Of(begin.Add(-time.Hour)), "late")
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		mu.Lock()
		defer mu.Unlock()
		for at, want := range map[time.Duration][]string{0: {"late"}, time.Minute: {"a", "c"}, time.Minute + time.Second: {"b"}} {
			if !slices.Equal(got[at], want) {
				t.Errorf("after %v: %q, want %q", at, got[at], want)
			}
		}
		if len(got) != 3 {
			t.Errorf("reminders after %v", got)
		}
	})
}

func TestNobodyIsRemindedAfterStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tab := New(after, func(names []string) { t.Errorf("reminded of %v", names) })
		tab.Note(Of(time.Now().Add(time.Second)), "a")
		tab.Stop()
		tab.Note(Of(time.Now()), "b")
		time.Sleep(time.Minute)
	})
}
