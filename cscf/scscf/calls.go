package scscf

import (
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
)

// The halves of a call that an S-CSCF can serve.
const (
	Originating = "orig" // the caller is a user of the group
	Terminating = "term" // the one who is called is
)

// The states of a call.
const (
	Trying    = "trying"
	Ringing   = "ringing"
	Confirmed = "confirmed"
)

// Call is the half of a call that this S-CSCF serves.
type Call = role.Call

// Calls lists the calls in progress, the oldest first; a call whose two users
// are both of this group comes once for each half.
func (c *CSCF) Calls() []Call {
	out := c.dialogs.halves(time.Now())
	slices.SortFunc(out, func(a, b Call) int {
		if d := a.Started.Compare(b.Started); d != 0 {
			return d
		}
		if d := strings.Compare(a.CallID, b.CallID); d != 0 {
			return d
		}
		return strings.Compare(a.Role, b.Role)
	})
	return out
}

// halves lists the calls in progress in no order: who waits for the lock is not to
// wait for the sorting, too.
func (t *dialogTable) halves(now time.Time) (out []Call) {
	for l := range t.locked() {
		l.sweep(now)
		if l.calls == 0 {
			continue
		}
		out = slices.Grow(out, 2*l.calls)
		atPhone := func(k hash) bool { return l.sets[k].Callee != "" && l.sets[k].Halves.Term != "" }
		for k, e := range l.sets {
			if e.Callee == "" && e.Halves.Orig == "" && slices.ContainsFunc(l.legs[k.call()], atPhone) {
				continue // the same half, see beforeMedia
			}
			for half, s := range e.Halves.all() {
				out = append(out, Call{
					CallID: e.CallID, From: e.From, To: e.Called, Role: half, State: s, Started: e.Started, PCSCF: *e.PCSCF.of(half),
					ICID: e.Leg.ICID, Callee: e.Answerer, AnsweredBy: e.AnsweredBy,
				})
			}
		}
	}
	return out
}

// through notes by which P-CSCF a half of a session reaches its phone. Of the
// phones of a fork it is the one that answered that counts.
func (l *dialogs) through(k hash, half string, group state.GroupID, answered bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.sets[k]
	if e == nil || group == 0 || e.confirmed() && !answered {
		return
	}
	*e.PCSCF.of(half) = group
}

// inCalls is the number of calls in progress, and of those among them whose
// caller is a user of the group.
func (t *dialogTable) inCalls() (all, begun int) {
	for l := range t.locked() {
		all, begun = all+l.calls, begun+l.begun
	}
	return all, begun
}
