package loading

import (
	"runtime/debug"
	"testing"
)

func TestTheCollectorIsAsItWasWhenTheLastLoadHasEnded(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	for usual, meanwhile := range map[int]int{100: 400, 50: 200, -1: -1} {
		debug.SetGCPercent(usual)
		first, second := Begin(), Begin()
		first()
		first()
		if got := debug.SetGCPercent(meanwhile); got != meanwhile {
			t.Errorf("GOGC %d is %d during a load, want %d", usual, got, meanwhile)
		}
		second()
		if got := debug.SetGCPercent(usual); got != usual {
			t.Errorf("GOGC %d is %d afterwards", usual, got)
		}
	}
}
