package incident

import (
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/ha/lease"
)

// gaps returns the times between two holders of a service address. One that is shorter than a
// lease is a planned move, unless the first holder had a fault.
func (l *ledger) gaps() (all []interruption) {
	last := map[string]Span{} // by address
	for _, next := range slices.SortedFunc(slices.Values(l.Held), byStart) {
		was, known := last[next.Subject]
		if !known || next.End.After(was.End) {
			last[next.Subject] = next
		}
		if !known { // this front has started since, and knows at most of an exit
			was = Span{Node: next.Subject}
		}
		start := l.lastServed(was, next.Start)
		if start.IsZero() || !start.Before(next.Start) {
			continue
		}
		faulty := slices.ContainsFunc(l.Faults, func(f Span) bool { return f.Node == was.Node && f.overlaps(start, next.Start) })
		// A front that has started since may lack the span of a holder in between. The leader of that time had it.
		forgotten := l.Lead.Previous == "" && next.Start.Before(l.Lead.Vacant)
		if length := next.Start.Sub(start); length >= lease.Length && !forgotten || faulty {
			all = append(all, interruption{
				Outage: state.Outage{Process: next.ID, InSync: true, Micros: length.Microseconds()},
				node:   was.Node, start: start, end: next.Start, address: true, heldSince: was.Start,
			})
		}
	}
	return all
}

// lastServed returns the last sign of life of a holder before a time. It reports only once a second.
func (l *ledger) lastServed(was Span, before time.Time) time.Time {
	follows := func(at time.Time) bool {
		return at.Before(before) && !at.Before(was.End) && (was.End.IsZero() || at.Sub(was.End) < missedReports)
	}
	for _, f := range l.Faults {
		if f.Node == was.Node && f.Subject == FrontCrashed && follows(f.Start) {
			return f.Start
		}
	}
	at := was.End
	if at.IsZero() {
		return at
	}
	signs := []time.Time{l.Nodes[was.Node].Stopped}
	for _, p := range l.pending {
		if p.node == was.Node && p.reason == state.Silent {
			signs = append(signs, p.start)
		}
	}
	for _, sign := range signs {
		if follows(sign) {
			at = latest(at, sign)
		}
	}
	return at
}

// stranded reports whether nobody has served an address since a node did.
func (l *ledger) stranded(node string) bool {
	return slices.ContainsFunc(l.Held, func(s Span) bool {
		return s.Node == node && !s.lasts(l.Now) &&
			!slices.ContainsFunc(l.Held, func(next Span) bool { return next.Subject == s.Subject && next.End.After(s.End) })
	})
}
