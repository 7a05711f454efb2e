package timers

import (
	"flag"
	"runtime"
	"testing"
)

// Go 1.26 runs all timers of a synctest bubble in one context of the race detector, which
// may crash when two threads do so at once; here many timers are due at the same instant.
// Races are found on one thread, too.
func TestMain(m *testing.M) {
	if flag.Parse(); flag.Lookup("test.bench").Value.String() == "" {
		runtime.GOMAXPROCS(1)
	}
	m.Run()
}
