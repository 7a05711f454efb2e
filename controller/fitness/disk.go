package fitness

import (
	"fmt"
	"time"
)

const (
	// SlowSync is the time of a sync from which on a disk is slow. A busy one is faster.
	SlowSync = 300 * time.Millisecond
	// StalledSync is the time of a sync from which on a node does without its disk.
	StalledSync = time.Second

	slowAfter = 5 * time.Second
	// diskAfter lets every node find a fault that all disks have, before it counts at the first.
	diskAfter = 2 * time.Second
	diskHold  = 3 * time.Second
)

// DiskEffects are what a node does without, for its disk.
type DiskEffects uint8

// The effects.
const (
	InMemory DiskEffects = 1 << iota // its journal has left the disk
	Refusing                         // the quorum depends on its Raft log
)

// String is the end of an alarm's text.
func (e DiskEffects) String() (text string) {
	if e&Refusing != 0 {
		text += "; new users and subscriber changes are refused"
	}
	if e&InMemory != 0 {
		text += "; it takes no voice messages and keeps registrations and calls in memory: " +
			"a power cut loses the latest unless another node has them"
	}
	return text
}

// DiskReading is the state of the disk under a journal or a Raft log.
type DiskReading struct {
	Low, Full bool
	Usage     string        // what is left
	SyncTime  time.Duration // of the last sync, or so far of the one under way
	Stalled   bool          // a sync has taken StalledSync, and the disk is not in use again yet
	Err       error         // of a write, unless that is Full
	Effects   DiskEffects
}

func (r DiskReading) record(report *Report) { report.SyncTime, report.Disk = r.SyncTime, r.Effects }

func (r DiskReading) judge(node string) (_ Part, faults []fault) {
	add := func(level Level, code string, after time.Duration, format string, args ...any) {
		f := Finding{Level: level, Code: code, Text: "the disk of node " + node + " " + fmt.Sprintf(format, args...)}
		faults = append(faults, fault{Finding: f, after: after, hold: diskHold})
	}
	switch {
	case r.Full:
		add(Degraded, "disk_full", diskAfter, "is full (%s)", r.Usage)
	case r.Err != nil:
		add(Degraded, "store_failed", diskAfter, "cannot be written (%v)", r.Err)
	case r.Stalled:
		add(Degraded, "disk_slow", diskAfter, "is slow (a sync has taken more than %v)", StalledSync)
	}
	if r.SyncTime >= SlowSync {
		add(Warning, "disk_slow", slowAfter, "is slow (a sync takes %v)", r.SyncTime.Round(100*time.Millisecond))
	}
	if r.Low {
		add(Warning, "disk_low", 0, "is nearly full (%s)", r.Usage)
	}
	return Disk, faults
}
