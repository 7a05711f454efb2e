package fitness

import (
	"math"
	"slices"
	"sync"
	"time"
)

const (
	// maxStep is the most that one reading counts for, so a process that was paused blames no part.
	maxStep = 500 * time.Millisecond
	// forgiveness is how many times slower a fault is forgotten than it builds up.
	forgiveness = 10
)

// Reading is what a process has measured of one part.
type Reading interface {
	// judge returns the part, and the faults that it has at this moment.
	judge(node string) (Part, []fault)
}

// measurement is a Reading with a figure for the Report.
type measurement interface{ record(*Report) }

// fault is a finding with its hysteresis. Part, Code and Level tell faults apart.
type fault struct {
	Finding
	after time.Duration // it counts when it has been seen for so long
	hold  time.Duration // and then until it has not been seen for so long
}

// suspicion is a fault that never counts. It only keeps work from being moved to the node.
func suspicion(level Level) fault {
	return fault{Finding: Finding{Level: level}, after: math.MaxInt64}
}

type tracked struct {
	fault
	absent   bool // at the last reading
	seenFor  time.Duration
	lastSeen time.Duration
	lastRead time.Duration
}

// Tracker turns the readings of one process into its Report. It is safe for concurrent use.
type Tracker struct {
	node string

	mu     sync.Mutex
	faults []*tracked
	report Report
}

// NewTracker returns the Tracker of a fit node.
func NewTracker(node string) *Tracker { return &Tracker{node: node} }

// Observe takes a reading, made at now on the lease clock. A part has one source of readings
// in a process, which reads at least once a second, and more often while something is wrong.
func (t *Tracker) Observe(now time.Duration, r Reading) {
	part, present := r.judge(t.node)
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, f := range present {
		if !slices.ContainsFunc(t.faults, func(k *tracked) bool { return k.Part == part && k.Code == f.Code && k.Level == f.Level }) {
			f.Part, f.Pending = part, true
			t.faults = append(t.faults, &tracked{fault: f, absent: true, lastRead: now})
		}
	}
	for _, k := range t.faults {
		if k.Part == part {
			k.read(now, present)
		}
	}
	t.faults = slices.DeleteFunc(t.faults, (*tracked).over)
	next := t.report
	next.Findings = nil
	for _, k := range t.faults {
		if !k.absent || !k.Pending {
			next.Findings = append(next.Findings, k.Finding)
		}
	}
	if m, ok := r.(measurement); ok {
		m.record(&next)
	}
	t.report = Merge(next)
}

// read takes the faults that are present in k's part.
func (k *tracked) read(now time.Duration, present []fault) {
	step := min(now-k.lastRead, maxStep)
	if step == maxStep && (k.Part == Front || k.Part == Worker) {
		step = 0 // the reader was paused, and so heard nothing
	}
	i := slices.IndexFunc(present, func(f fault) bool { return f.Code == k.Code && f.Level == k.Level })
	switch {
	case i < 0:
		k.seenFor -= step / forgiveness
	case !k.absent:
		k.seenFor += step
	}
	k.lastRead, k.absent = now, i < 0
	k.Ending = k.absent || present[i].Ending
	if !k.absent {
		k.lastSeen, k.Text, k.hold = now, present[i].Text, present[i].hold
		k.Pending = k.Pending && k.seenFor < k.after
	}
}

func (k *tracked) over() bool {
	if k.Pending {
		return k.absent && k.seenFor <= 0
	}
	return k.absent && k.lastRead-k.lastSeen >= k.hold
}

// Report returns what the readings so far amount to. That of a nil Tracker is fit.
func (t *Tracker) Report() Report {
	if t == nil {
		return Report{}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.report
}
