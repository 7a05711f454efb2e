package fitness

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	maxSkew   = 5 * time.Second // by which clocks may differ
	skewAfter = 2 * time.Second // five readings, which outlast the last message of a stalled front
	skewHold  = 2 * time.Second
)

// WallClock is what a node tells the others of its wall clock.
type WallClock struct {
	Now int64 `cbor:"1,keyasint"` // in Unix milliseconds; 0: it tells nothing
	// Ahead has the nodes whose last message came from the future, and from how far. A delay only
	// makes a clock look behind, so it is the node that is behind which sees a difference.
	Ahead map[string]time.Duration `cbor:"2,keyasint,omitempty"`

	Synchronized bool `cbor:"3,keyasint,omitempty"` // by the word of its kernel
	Stepped      bool `cbor:"4,keyasint,omitempty"` // it was set while the process ran, and not set back
}

// credit decides between two equally large groups of clocks.
func (c WallClock) credit() (n int) {
	if c.Synchronized {
		n += 2
	}
	if !c.Stepped {
		n++
	}
	return n
}

// ClockReading is a node's wall clock, and those of the nodes that it hears.
type ClockReading struct {
	Node   string
	Own    WallClock
	Others map[string]WallClock
}

// ahead returns how far this node's clock is certainly ahead of another's; negative if behind.
func (r ClockReading) ahead(other string) time.Duration {
	return r.Others[other].Ahead[r.Node] - r.Own.Ahead[other]
}

// rivals returns the largest group of nodes whose clocks agree with each other and not with this
// one, and whether this node's group prevails: by its size, or else by its best credit.
func (r ClockReading) rivals() (rivals []string, prevails bool) {
	names := slices.Sorted(maps.Keys(r.Others))
	group := func(ahead time.Duration) (members []string, credit int) {
		for _, name := range names {
			if (r.ahead(name) - ahead).Abs() <= maxSkew {
				members, credit = append(members, name), max(credit, r.Others[name].credit())
			}
		}
		return members, credit
	}
	best := 0
	for _, name := range names {
		members, credit := group(r.ahead(name))
		larger := len(members) > len(rivals) || len(members) == len(rivals) && credit > best
		if r.ahead(name).Abs() > maxSkew && larger {
			rivals, best = members, credit
		}
	}
	allies, credit := group(0)
	size := len(allies) + 1
	return rivals, size > len(rivals) || size == len(rivals) && max(credit, r.Own.credit()) > best
}

func (r ClockReading) judge(node string) (Part, []fault) {
	rivals, prevails := r.rivals()
	if prevails {
		return Clock, nil
	}
	ahead, direction := r.ahead(rivals[0]), "ahead of"
	if ahead < 0 {
		direction = "behind"
	}
	text := fmt.Sprintf("the clock of node %s is %s %s that of %s", node, span(ahead.Abs()), direction, strings.Join(rivals, " and "))
	return Clock, []fault{{Finding{Level: Warning, Code: "clock_skew", Text: text}, skewAfter, skewHold}}
}

// record takes the difference to the rivals that prevail, or else to the median of its own group.
func (r ClockReading) record(report *Report) {
	if rivals, prevails := r.rivals(); !prevails {
		report.ClockOffset = r.ahead(rivals[0])
		return
	}
	all := []time.Duration{0}
	for name := range r.Others {
		if ahead := r.ahead(name); ahead.Abs() <= maxSkew {
			all = append(all, ahead)
		}
	}
	slices.Sort(all)
	report.ClockOffset = all[len(all)/2]
}

// span rounds, so that the text of an alarm stays the same.
func span(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 2*day:
		return fmt.Sprintf("%d days", d.Round(day)/day)
	case d >= 2*time.Minute:
		return strings.TrimSuffix(d.Round(time.Minute).String(), "0s")
	}
	return d.Round(time.Second).String()
}
