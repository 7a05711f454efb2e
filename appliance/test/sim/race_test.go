//go:build race && soak

package sim

import "runtime"

// In Go 1.26 the timers of a bubble share one context of the race detector, which crashes
// after two threads have used it at once. Races are found with one processor, too.
func init() { runtime.GOMAXPROCS(1) }
