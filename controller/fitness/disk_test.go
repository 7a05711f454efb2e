package fitness

import (
	"syscall"
	"testing"
	"time"
)

func TestTheFitnessOfADisk(t *testing.T) {
	type phase struct {
		DiskReading
		lasts time.Duration
	}
	const s = time.Second
	slow, stalled := DiskReading{SyncTime: 400 * time.Millisecond}, DiskReading{SyncTime: s, Stalled: true}
	for _, tt := range []struct {
		name             string
		phases           []phase
		code             string
		level, suspected Level
	}{
		{"a busy disk is fit", []phase{{DiskReading{SyncTime: 200 * time.Millisecond}, 60 * s}}, "", OK, OK},
		{"a slow one moves nothing", []phase{{slow, 6 * s}}, "disk_slow", Warning, Warning},
		{"a young stall is only suspected", []phase{{stalled, s}}, "", OK, Degraded},
		{"also on a slow disk", []phase{{slow, 6 * s}, {stalled, s}}, "disk_slow", Warning, Degraded},
		{"a stall that lasts counts", []phase{{stalled, 3 * s}}, "disk_slow", Degraded, Degraded},
		{"one that returns does, too", []phase{{stalled, 2 * s}, {DiskReading{}, 2 * s}, {stalled, 2 * s}}, "disk_slow", Degraded, Degraded},
		{"a full disk hides that it is low", []phase{{DiskReading{Low: true, Full: true}, 3 * s}}, "disk_full", Degraded, Degraded},
		{"an error ends", []phase{{DiskReading{Err: syscall.EIO}, 3 * s}, {DiskReading{}, 4 * s}}, "", OK, OK},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tracker, now := NewTracker("n1"), time.Duration(0)
			for _, p := range tt.phases {
				for end := now + p.lasts; now < end; now += s / 4 {
					tracker.Observe(now, p.DiskReading)
				}
			}
			if r := tracker.Report(); r.Worst().Code != tt.code || r.Level() != tt.level || r.Suspected() != tt.suspected {
				t.Errorf("got %+v, want %q at level %v, and %v suspected", r, tt.code, tt.level, tt.suspected)
			}
		})
	}
}
