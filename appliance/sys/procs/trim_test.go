package procs

import (
	"testing"
	"time"
)

func TestOnlyASmallIdleProcessIsTrimmed(t *testing.T) {
	var tr trimmer
	var used usage
	for _, period := range []struct {
		name                 string
		cpu                  time.Duration
		allocated, scannable uint64
		want                 bool
	}{
		{"the start is not idle", 0, 20 << 20, 0, false},
		{"its garbage is returned afterwards", 0, 0, 0, true},
		{"a little garbage stays", 0, 1 << 20, 0, false},
		{"a relay is busy without allocating much", time.Second, 1 << 20, 0, false},
		{"a large heap is left to the runtime", 0, 0, 1 << 30, false},
		{"garbage adds up", 0, 0, 0, true},
	} {
		tr.rest = 0
		used = usage{used.cpu + period.cpu, used.allocated + period.allocated}
		if got := tr.due(used, period.scannable); got != period.want {
			t.Errorf("%s: due is %v", period.name, got)
		}
	}
}

func TestAProcessIsTrimmedAtMostOnceAMinute(t *testing.T) {
	var tr trimmer
	n := 0
	for period := range uint64(10 * time.Minute / trimEvery) {
		if tr.due(usage{allocated: period * (idleBytes - 1)}, 0) {
			n++
		}
	}
	if n != 10 {
		t.Errorf("%d collections in ten minutes", n)
	}
}
