// Package loading has garbage collected seldom while a process reads what it is going to
// keep: the heap grows then, and each collection would go through all of it for little.
//
// It sets no limit to memory, and leaves alone a collector that is turned off. When
// nobody loads any more, the collector is as it was.
package loading

import (
	"runtime/debug"
	"sync"
)

// seldom is by how many times more than usual the heap may grow between collections.
const seldom = 4

var (
	mu    sync.Mutex
	loads int // under way
	usual int // GOGC
)

// Begin begins a load. end may be called more than once.
func Begin() (end func()) {
	mu.Lock()
	defer mu.Unlock()
	if loads++; loads == 1 {
		usual = debug.SetGCPercent(-1)
		debug.SetGCPercent(seldom * usual)
	}
	return sync.OnceFunc(func() {
		mu.Lock()
		defer mu.Unlock()
		if loads--; loads == 0 {
			debug.SetGCPercent(usual)
		}
	})
}
