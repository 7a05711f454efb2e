package backlog

import (
	"testing"
	"time"
)

func TestMoreQueueingNeverMakesALargerWindow(t *testing.T) {
	const size = 256
	for _, base := range []time.Duration{time.Millisecond, 20 * time.Millisecond, 300 * time.Millisecond} {
		most := size + size/4
		for queueing := time.Duration(0); queueing < 10*target; queueing += time.Millisecond {
			w := window{size: size, base: base, filled: true}
			for range fewestSamples {
				w.measure(base+queueing, time.Time{}.Add(time.Minute))
			}
			if w.size > most {
				t.Fatalf("with a path of %v, queueing of %v makes the window %d, want at most %d", base, queueing, w.size, most)
			}
			most = w.size
		}
		if most != size/2 {
			t.Errorf("with a path of %v, the longest queueing makes the window %d, want %d", base, most, size/2)
		}
	}
}
