package incident

import (
	"cmp"
	"slices"
	"time"

	"bellwether/controller/fitness"
	"bellwether/ha/lease"
)

const (
	maxSpans = 64 // of a node, in each list
	// stallAfter is the pause between two readings in which a front's lease has ended.
	stallAfter = lease.Length + lease.RenewEvery
)

// Span is a time in which a node held the service addresses of the node Subject, or had the
// fault Subject.
type Span struct {
	ID         uint64
	Node       string
	Subject    string
	Start, End time.Time // End is when it was last seen to go on
}

func (s Span) overlaps(start, end time.Time) bool { return !s.Start.After(end) && !s.End.Before(start) }

func (s Span) lasts(now time.Time) bool { return now.Sub(s.End) < missedReports }

// Spans are in no order.
type Spans []Span

// Put adds a span, or replaces the one with its node and ID.
func (all *Spans) Put(s Span) {
	if old := all.Find(s.Node, s.ID); old != nil {
		*old = s
		return
	}
	if own := all.Of(s.Node); len(own) >= maxSpans {
		oldest := slices.MinFunc(own, byEnd)
		*all = slices.DeleteFunc(*all, func(o Span) bool { return o == oldest })
	}
	*all = append(*all, s)
}

// Find returns a span, or nil.
func (all *Spans) Find(node string, id uint64) *Span {
	if i := slices.IndexFunc(*all, func(s Span) bool { return s.Node == node && s.ID == id }); i >= 0 {
		return &(*all)[i]
	}
	return nil
}

// Of returns a copy of the spans of a node.
func (all *Spans) Of(node string) (own Spans) {
	for _, s := range *all {
		if s.Node == node {
			own = append(own, s)
		}
	}
	return own
}

func byStart(a, b Span) int { return cmp.Or(a.Start.Compare(b.Start), cmp.Compare(a.ID, b.ID)) }

func byEnd(a, b Span) int { return a.End.Compare(b.End) }

// Past is what has recently happened to the service addresses and the nodes.
type Past struct{ Held, Faults Spans }

// Forget drops what a leader has had the time to record. The last holder of an address stays,
// since its next outage begins there.
func (p *Past) Forget(now time.Time) {
	old := func(t time.Time) bool { return now.Sub(t) > keepFor }
	p.Faults = slices.DeleteFunc(p.Faults, func(s Span) bool { return old(s.End) })
	held := slices.Clone(p.Held)
	p.Held = slices.DeleteFunc(p.Held, func(s Span) bool {
		return old(s.End) && slices.ContainsFunc(held, func(next Span) bool {
			return next.Subject == s.Subject && next.End.After(s.End) && old(next.Start)
		})
	})
}

func earliest(times ...time.Time) time.Time { return slices.MinFunc(times, time.Time.Compare) }

// Reading is the state of a front at one moment.
type Reading struct {
	Now     time.Time
	Clock   time.Duration // the lease clock
	Holds   []string      // the nodes whose service addresses it may serve
	Fitness fitness.Report
}

// Front measures for how long a front holds service addresses, and when it stalls.
type Front struct {
	Node  string
	NewID func() uint64

	last    time.Duration     // the clock of the last reading
	open    map[string]uint64 // its spans that go on, by Subject
	healthy time.Time         // when its link was last beyond suspicion
}

// Step takes a reading, one in each lease.RenewEvery. It reports whether a span has begun or ended.
func (f *Front) Step(r Reading, past *Past) (changed bool) {
	pause, first := r.Clock-f.last, f.open == nil
	if pause == 0 && !first {
		return false
	}
	if f.last = r.Clock; r.Fitness.Suspected(fitness.Link) < fitness.Failed || first {
		f.healthy = r.Now
	}
	end := r.Now
	stalled := pause > stallAfter && !first
	if stalled {
		end = r.Now.Add(-pause)
		past.Faults.Put(Span{f.NewID(), f.Node, Stalled, end, r.Now})
	}
	if r.Fitness.Level(fitness.Link) == fitness.Failed { // no phone has reached it since the first sign of that
		r.Holds, end = nil, f.healthy
	}
	if r.Fitness.FailsProbes() {
		r.Holds, end = nil, earliest(end, r.Now.Add(-fitness.ProbesNeed))
	}
	open := map[string]uint64{}
	for owner, id := range f.open {
		switch s := past.Held.Find(f.Node, id); {
		case s == nil:
		case !stalled && slices.Contains(r.Holds, owner):
			s.End, open[owner] = r.Now, id
		case end.Before(s.End):
			s.End = latest(s.Start, end)
		}
	}
	changed = stalled || len(open) != len(f.open) || len(open) != len(r.Holds)
	for _, owner := range r.Holds {
		if _, ok := open[owner]; !ok {
			open[owner] = f.NewID()
			past.Held.Put(Span{open[owner], f.Node, owner, r.Now, r.Now})
		}
	}
	f.open = open
	return changed
}
