// Package virtualtime runs a test in a bubble of testing/synctest.
//
// Go 1.26 runs all timers of a bubble in one context of the race detector, which crashes
// when two threads use it at once. With the race detector, the process therefore has one
// processor while a bubble exists. Races are found on one processor, too.
//
// Only tests import it.
package virtualtime

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
)

var (
	mu         sync.Mutex
	bubbles    int
	processors int // before the first of the bubbles
)

// Test is synctest.Test.
func Test(t *testing.T, f func(*testing.T)) {
	t.Helper()
	if raceDetector {
		enter()
		defer leave()
	}
	synctest.Test(t, f)
}

func enter() {
	mu.Lock()
	defer mu.Unlock()
	if bubbles++; bubbles == 1 {
		processors = runtime.GOMAXPROCS(1)
	}
}

func leave() {
	mu.Lock()
	defer mu.Unlock()
	if bubbles--; bubbles == 0 {
		runtime.GOMAXPROCS(processors)
	}
}
