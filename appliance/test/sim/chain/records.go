package chain

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Listed is a line of `cdr list`.
type Listed struct {
	Caller, Dialled    string // as the list has them
	Start, Answer, End time.Time
	Legs               int
}

// record is what users know of a call that one of them has dialled.
type record struct {
	caller, target     string
	start, answer, end span // answer is zero without one
	transferred        bool
}

// miss is a call that has rung a user, and that no person has answered.
type miss struct {
	user string
	span
}

func (w *world) noteDial(l *leg, target string) {
	l.record = &record{caller: l.party.name, target: target, start: w.event}
	w.records = append(w.records, l.record)
}

func (w *world) noteAnswer(caller *leg) {
	if r := caller.record; r != nil && r.answer == (span{}) {
		r.answer = w.event
	}
}

func (w *world) noteEnd(l *leg) {
	if l.record != nil {
		l.record.end = w.event
	}
}

// noteTransfer allows a further line, for a phone whose new INVITE refers to nothing.
func (w *world) noteTransfer(legs ...*leg) {
	w.transfers = append(w.transfers, w.event)
	for _, l := range legs {
		if l.record != nil {
			l.record.transferred = true
		}
	}
}

func (w *world) noteMiss(c *call) {
	for _, p := range c.rung {
		if !p.outside() && !c.recall {
			w.misses = append(w.misses, miss{UserOf(p.name), span{c.began, w.event.to}})
		}
	}
}

// has allows for a record's rounding to milliseconds.
func (s span) has(t, began time.Time) bool {
	return t.Sub(began)+time.Millisecond >= s.from && t.Sub(began)+time.Millisecond < s.to
}

func (s span) String() string { return fmt.Sprintf("%v to %v", s.from, s.to) }

// checkRecords wants one line for each call that was dialled, and each user's missed calls.
func (w *world) checkRecords(stage Stage, began time.Time) error {
	lines, err := stage.List("")
	if err != nil {
		return err
	}
	var errs []error
	for _, r := range w.records {
		i := slices.IndexFunc(lines, func(l Listed) bool { return r.start.has(l.Start, began) })
		if i < 0 {
			errs = append(errs, fmt.Errorf("cdr list lacks the call of %s to %s", r.caller, r.target))
			continue
		}
		errs = append(errs, w.checkLine(r, lines[i], began))
		lines = slices.Delete(lines, i, i+1)
	}
	for _, s := range w.transfers {
		if i := slices.IndexFunc(lines, func(l Listed) bool { return s.has(l.Start, began) }); i >= 0 {
			lines = slices.Delete(lines, i, i+1)
		}
	}
	for _, l := range lines {
		errs = append(errs, fmt.Errorf("cdr list has a further line: %s to %s at %v", l.Caller, l.Dialled, l.Start.Sub(began)))
	}
	for _, m := range w.misses {
		missed, err := stage.List(m.user)
		overlaps := func(l Listed) bool { return l.Start.Sub(began) <= m.to && l.End.Sub(began) >= m.from }
		if err == nil && !slices.ContainsFunc(missed, overlaps) {
			err = fmt.Errorf("the missed calls of %s lack the one at %v", m.user, m.from)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (w *world) checkLine(r *record, l Listed, began time.Time) error {
	caller := UserOf(r.caller)
	if IsOutside(caller) {
		caller = Public(caller)
	}
	var problem string
	switch answered := r.answer != (span{}); {
	case !strings.Contains(l.Caller, caller) && !w.site[r.caller].Has("anonymous"):
		problem = "the caller " + l.Caller
	case l.Dialled != Dialled(r.caller, r.target):
		problem = "the number " + l.Dialled
	case r.transferred && !IsOutside(r.caller):
		return nil
	case answered && !r.answer.has(l.Answer, began), !answered && !l.Answer.IsZero():
		problem = fmt.Sprintf("the answer at %v, want %v", l.Answer.Sub(began), r.answer)
	case !r.end.has(l.End, began):
		problem = fmt.Sprintf("the end at %v, want %v", l.End.Sub(began), r.end)
	default:
		return nil
	}
	return fmt.Errorf("cdr list has the call of %s to %s with %s", r.caller, r.target, problem)
}

func (w *world) checkMessages(stage Stage) error {
	var errs []error
	for _, user := range Users {
		if !w.hasMailbox(user) {
			continue
		}
		got, err := stage.Messages(user)
		if want := w.messages[user]; err == nil && (got < want.least || got > want.most) {
			err = fmt.Errorf("the mailbox of %s has %d messages, want %d to %d", user, got, want.least, want.most)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
