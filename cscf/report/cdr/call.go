package cdr

import (
	"cmp"
	"slices"
	"time"

	"bellwether/cscf/sipmsg/private"
)

// Call is the records of one call, each a leg. The caller's first leg comes first, and the others
// follow by their start.
type Call []Record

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
	legs := slices.DeleteFunc(slices.Clone(c), func(r Record) bool { return r.diverts(&c[0]) || r.Member || r.LegReason == private.Diversion })
	switch {
	case len(legs) == 0:
		return c
	case len(legs) > 1 && legs[0].ofWebCall():
		return legs[1:]
	}
	return legs
}

// answeredByPerson also holds for a service that the caller has asked for, such as a room.
func (r Record) answeredByPerson() bool {
	return !r.Answer.IsZero() && !r.AfterRinging && (r.AnsweredBy == "" || r.AnsweredBy == Attendant && r.TrunkIn == "")
}

// missed reports whether a leg to a user has reached no person. One to a wrong or forbidden number has no user.
func (r Record) missed() bool {
	if r.answeredByPerson() || r.Emergency || r.TrunkOut != "" && r.TrunkIn == "" && !r.Transfer {
		return false
	}
	return !r.Answer.IsZero() || slices.Contains([]int{408, 480, 486, 487, 600, 603}, r.Status)
}

// Missed reports whether a call from a trunk or to a user has reached no person, or has ended with a
// transfer that has reached none.
func (c Call) Missed() bool {
	legs := c.callers()
	switch {
	case c.LacksCaller():
		return false
	case !slices.ContainsFunc(legs, Record.answeredByPerson):
		return legs[0].TrunkIn != "" || legs[0].missed()
	}
	last := slices.MaxFunc(legs, func(a, b Record) int { return cmp.Or(a.Start.Compare(b.Start), a.End.Compare(b.End)) })
	takenBack := func(r Record) bool { return r.answeredByPerson() && r.End.Sub(last.End) > takeBack }
	return last.transferred() && last.missed() && !slices.ContainsFunc(legs, takenBack)
}

// takeBack is how long a transferor's leg may outlast a failed transfer without counting as resumed.
const takeBack = time.Second

// MissedBy is Missed, but also holds if a user, as in Query.User, was called in vain before or by a
// transfer, though the caller has gone on to another person.
func (c Call) MissedBy(user string) bool {
	if c.Missed() {
		return true
	}
	reached := slices.ContainsFunc(c.callers(), func(r Record) bool { return !r.transferred() && r.answeredByPerson() })
	return user != "" && slices.ContainsFunc(c, func(r Record) bool {
		if !is(r.To, user) || r.AnsweredBy == Attendant && !r.AfterRinging && !r.rungInVain() {
			return false
		}
		if r.rungInVain() {
			i := slices.IndexFunc(c, func(parent Record) bool { return parent.ID == r.Parent })
			if i < 0 {
				return false
			}
			r = c[i]
		}
		return r.missed() && (r.transferred() || !reached)
	})
}

// Summary is the call as one record. It has the caller and the numbers of the first leg, the
// callee and the outcome of the last one that was answered, and the worst audio.
func (c Call) Summary() Record {
	if len(c) == 1 {
		return c[0]
	}
	s, legs := c[0], c.callers()
	last := slices.MaxFunc(legs, func(a, b Record) int { return cmp.Or(a.Answer.Compare(b.Answer), a.End.Compare(b.End)) })
	s.Status, s.Outcome, s.EndedBy, s.Reason = last.Status, last.Outcome, last.EndedBy, last.Reason
	s.AnsweredBy, s.AfterRinging = last.AnsweredBy, last.AfterRinging
	// The party that is transferred is the caller of the new leg, also if it was called.
	calledBack := func(r Record) bool { return r.CalleeICID != "" && r.CalleeICID == s.ICID }
	reversed := func(r Record) bool {
		return r.transferred() && !s.transferred() && (calledBack(r) || r.TrunkIn == "" && r.Caller != legs[0].Caller)
	}
	if reversed(last) {
		s.EndedBy = otherParty(s.EndedBy)
	}
	for _, r := range slices.SortedStableFunc(slices.Values(legs), func(a, b Record) int { return a.Answer.Compare(b.Answer) }) {
		switch {
		case r.Answer.IsZero():
		case !reversed(r):
			s.Callee = r.Callee
		case calledBack(r):
			s.Callee = r.Caller
		}
		if !r.Answer.IsZero() && (s.Answer.IsZero() || r.Answer.Before(s.Answer)) {
			s.Answer = r.Answer
		}
		if r.End.After(s.End) {
			s.End = r.End
		}
	}
	for _, r := range c {
		if s.Emergency = s.Emergency || r.Emergency; s.TrunkOut == "" && !calledBack(r) {
			s.TrunkOut, s.TrunkOutFrom, s.TrunkOutTo = r.TrunkOut, r.TrunkOutFrom, r.TrunkOutTo
		}
		if r.measured() && (!s.measured() || r.MOS < s.MOS) {
			if s.LossPercent, s.JitterMS, s.MOS, s.NoSoundFrom = r.LossPercent, r.JitterMS, r.MOS, r.NoSoundFrom; reversed(r) {
				s.NoSoundFrom = otherParty(r.NoSoundFrom)
			}
		}
	}
	if !s.Answer.IsZero() {
		s.Duration = Seconds(s.End.Sub(s.Answer))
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

// Seconds returns the Duration of a record. Unlike time.Duration.Seconds, it prints with three decimals at most.
func Seconds(d time.Duration) float64 {
	return float64(max(0, d.Round(time.Millisecond).Milliseconds())) / 1000
}
