package procs

import (
	"fmt"
	"slices"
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

func smapsEntry(span, permissions, file string, anonymous, swap int) string {
	return fmt.Sprintf("%s %s 00000000 fe:00 7   %s\nRss: 8 kB\nAnonymous: %d kB\nSwap: %d kB\nVmFlags: rd mr\n", span, permissions, file, anonymous, swap)
}

func TestOnlyUnchangedPagesOfTheProgramAreReleased(t *testing.T) {
	smaps := smapsEntry("1000-2000", "r-xp", "/p", 0, 0) + smapsEntry("2000-3000", "r--p", "/p", 4, 0) +
		smapsEntry("3000-4000", "r--p", "/p", 0, 4) + smapsEntry("4000-5000", "rw-p", "/p", 0, 0) +
		smapsEntry("5000-6000", "r--s", "/raft.db", 0, 0) + smapsEntry("6000-7000", "r--p", "", 0, 0) + smapsEntry("a000-b000", "r--p", "/p", 0, 0)
	if got, want := unchanged(smaps, "/p"), []mapping{{0x1000, 0x2000}, {0xa000, 0xb000}}; !slices.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
	releaseProgram() // the process survives it
}
