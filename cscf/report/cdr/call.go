package cdr

import (
	"cmp"
	"slices"
	"time"
)

// maxGap is the longest pause between two legs of a call. It allows for the skew of clocks.
const maxGap = 5 * time.Second

// Call is the records of one call, each a leg. The caller's first leg comes first, and the others
// follow by their start.
type Call []Record

// Group sorts the records of one Call-ID into calls. A phone chooses its Call-ID, so legs must
// also meet in time and fit by their parties. The cost is quadratic.
func Group(records []Record) (calls []Call) {
	records = slices.SortedFunc(slices.Values(records), func(a, b Record) int {
		return cmp.Or(a.Start.Compare(b.Start), cmp.Compare(a.ID, b.ID))
	})
	// A leg joins the nearest earlier one that it continues. Where clocks differ, that may be a later one.
	parent := make([]int, len(records))
	for i := range parent {
		parent[i] = i
	}
	root := func(i int) int {
		for parent[i] != i {
			i = parent[i]
		}
		return i
	}
	for i := range records {
		for step := 1; step < len(records) && parent[i] == i; step++ {
			j := i - step
			if j < 0 {
				j = step
			}
			if r, other := &records[i], &records[j]; r.continues(other) && (j < i || !other.continues(r)) {
				parent[i] = root(j)
			}
		}
	}
	index := map[int]int{}
	for i, r := range records {
		if parent[i] == i {
			index[i], calls = len(calls), append(calls, Call{r})
		}
	}
	for i, r := range records {
		if at := index[root(i)]; parent[i] != i {
			calls[at] = append(calls[at], r)
		}
	}
	return calls
}

// continues reports whether r is a further leg of the call of another record.
func (r *Record) continues(other *Record) bool {
	switch {
	case r.Start.Sub(other.End) > maxGap || other.Start.Sub(r.Start) > maxGap:
		return false
	case other.Member:
		return false
	case r.Member:
		return r.From == other.From
	case r.diverts(other):
		return true
	case r.TrunkIn != "":
		return r.TrunkIn == other.TrunkIn && r.Caller == other.Caller && r.From == other.From && r.Dialled == other.Dialled
	case r.Transfer && other.Transfer:
		return r.From == other.From
	case r.Transfer:
		return r.TrunkOut == other.TrunkOut && !other.Answer.IsZero()
	}
	return other.ofWebCall() && !r.ofWebCall() && r.From == other.From // the proxy has called through the cluster
}

// diverts reports whether r is the leg by which a user has sent another's call on to an outside
// number. A phone's own call has an originating record, so it cannot pass for one.
func (r *Record) diverts(other *Record) bool {
	return r.Half == "term" && r.From == other.From && !other.ofWebCall() &&
		(other.Half == "orig" || r.TrunkOut != "" && other.TrunkOut == "")
}

// ofWebCall reports whether a web-call proxy has written the record.
func (r *Record) ofWebCall() bool { return r.Caller == "" && r.Half == "orig" }

// callers returns the legs that say what the caller has met with.
func (c Call) callers() Call {
	legs := slices.DeleteFunc(slices.Clone(c), func(r Record) bool { return r.diverts(&c[0]) || r.Member && !c.LacksCaller() })
	if len(legs) > 1 && legs[0].ofWebCall() {
		return legs[1:]
	}
	return legs
}

// answeredByPerson also holds for a service that the caller has asked for, such as a room.
func (r Record) answeredByPerson() bool {
	return !r.Answer.IsZero() && (r.AnsweredBy == "" || r.AnsweredBy == Attendant && r.TrunkIn == "")
}

// Missed reports whether a call from a trunk or to a user has reached no person.
func (c Call) Missed() bool {
	legs := c.callers()
	switch first := legs[0]; {
	case c.LacksCaller(), slices.ContainsFunc(legs, Record.answeredByPerson):
		return false
	case first.TrunkIn != "":
		return true
	case first.Emergency, first.TrunkOut != "": // an outgoing call
		return false
	default: // not a wrong or forbidden number
		return first.AnsweredBy == Mailbox || slices.Contains([]int{408, 480, 486, 487, 600, 603}, first.Status)
	}
}

// Summary is the call as one record. It has the caller and the numbers of the first leg, the
// callee and the outcome of the last one that was answered, and the worst audio.
func (c Call) Summary() Record {
	if len(c) == 1 {
		return c[0]
	}
	s, legs := c[0], c.callers()
	last := slices.MaxFunc(legs, func(a, b Record) int { return cmp.Or(a.Answer.Compare(b.Answer), a.End.Compare(b.End)) })
	s.Status, s.Outcome, s.EndedBy, s.Reason, s.AnsweredBy = last.Status, last.Outcome, last.EndedBy, last.Reason, last.AnsweredBy
	// After the transfer of an outgoing call, the outside party is the caller of the leg.
	reversed := func(r Record) bool { return r.Transfer && r.TrunkIn == "" && !s.Transfer }
	if reversed(last) {
		s.EndedBy = otherParty(s.EndedBy)
	} else {
		s.Callee = last.Callee
	}
	for _, r := range legs {
		if !r.Answer.IsZero() && (s.Answer.IsZero() || r.Answer.Before(s.Answer)) {
			s.Answer = r.Answer
		}
		if r.End.After(s.End) {
			s.End = r.End
		}
	}
	for _, r := range c {
		if s.Emergency = s.Emergency || r.Emergency; s.TrunkOut == "" {
			s.TrunkOut, s.TrunkOutFrom, s.TrunkOutTo = r.TrunkOut, r.TrunkOutFrom, r.TrunkOutTo
		}
		if r.measured() && (!s.measured() || r.MOS < s.MOS) {
			if s.LossPercent, s.JitterMS, s.MOS, s.NoSoundFrom = r.LossPercent, r.JitterMS, r.MOS, r.NoSoundFrom; reversed(r) {
				s.NoSoundFrom = otherParty(r.NoSoundFrom)
			}
		}
	}
	if !s.Answer.IsZero() {
		s.Duration = max(0, s.End.Sub(s.Answer).Round(time.Millisecond).Seconds())
	}
	return s
}

func (r *Record) measured() bool { return r.MOS != 0 || r.NoSoundFrom != "" }

func otherParty(party string) string {
	switch party {
	case Caller:
		return Callee
	case Callee:
		return Caller
	}
	return party
}
