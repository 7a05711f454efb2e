package ha

import (
	"slices"
	"time"
)

// This file is the rule of aging, without clocks or disks: only time that was measured makes
// anything older. SteadyClock is the shell around it.

const (
	// maxReboot is the longest gap across a reboot for which the time of day is believed. It
	// is shorter than an error of time zone.
	maxReboot = 30 * time.Minute
	// minOffset is the least difference between two clocks that counts. It exceeds a leap second.
	minOffset = 2 * time.Second
	// sameOffset is how close two offsets are to be kept as one, and maxOffsets how many are kept.
	sameOffset = time.Minute
	maxOffsets = 32
)

// clocks is what a machine's clocks show at one moment. Its JSON is stored.
type clocks struct {
	Wall   time.Time     `json:"wall"`
	Boot   string        `json:"boot"` // id of the running kernel; "": not known
	Uptime time.Duration `json:"uptime"`
}

// downtime returns how much time has certainly passed between two readings of a machine.
func downtime(from, to clocks) time.Duration {
	if from.Boot != "" && from.Boot == to.Boot {
		return max(to.Uptime-from.Uptime, 0)
	}
	if gap := to.Wall.Sub(from.Wall); gap > 0 && gap <= maxReboot {
		return gap
	}
	return 0
}

// offset says that some wall clock was ahead of steady time by so much. Its JSON is stored.
type offset struct {
	Ahead time.Duration `json:"ahead"`
	Until time.Time     `json:"until"` // the steady time at which it was last seen
}

// offsets are those of this machine's wall clock and of its partners'.
type offsets []offset

// note records a wall clock's reading at a steady time, and reports whether its offset is new.
func (all *offsets) note(steady, wall time.Time) (added bool) {
	ahead := wall.Sub(steady)
	for i, o := range *all {
		if (o.Ahead - ahead).Abs() < sameOffset {
			(*all)[i].Until = steady
			return false
		}
	}
	list := append(*all, offset{ahead, steady})
	if len(list) > maxOffsets { // the two oldest become one that protects as much as both
		slices.SortStableFunc(list, func(a, b offset) int { return a.Until.Compare(b.Until) })
		list[1].Ahead = min(list[0].Ahead, list[1].Ahead)
		list = list[1:]
	}
	*all = list
	return true
}

// cutoff returns the time of day before which a timestamp is older than age, whichever of the
// clocks has written it. No clock is ahead of the cutoff by less than age.
func (all offsets) cutoff(steady, wall time.Time, age time.Duration) time.Time {
	ahead, since := wall.Sub(steady), steady.Add(-age)
	for _, o := range all {
		if !o.Until.Before(since) && o.Ahead < ahead-minOffset {
			ahead = o.Ahead
		}
	}
	return since.Add(ahead)
}

// sample is a group's time as its active worker has sent it.
type sample struct {
	sent time.Time
	lead time.Duration // over the steady time at its arrival
}

// follow returns by how much a group's time leads this node's steady time after a sample. A delay
// makes it look earlier, so an earlier time is adopted only from two samples with the same delay.
func follow(lead time.Duration, last, next sample) time.Duration {
	steadyDelay := (next.lead-last.lead).Abs() < next.sent.Sub(last.sent)/2 && next.sent.Sub(last.sent) < minOffset
	switch {
	case next.lead >= lead+minOffset:
		return next.lead
	case next.lead <= lead-minOffset && (last.sent.IsZero() || steadyDelay):
		return next.lead
	}
	return lead
}
