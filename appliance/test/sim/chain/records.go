package chain

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Listed is a line of `cdr list`.
type Listed struct {
	Caller, Dialled    string // numbers
	Answerer           string // the number that has talked last, or "mailbox"
	Start, Answer, End time.Time
	Missed             bool
	ICID               string
	Legs               []ListedLeg
}

// ListedLeg is a call record.
type ListedLeg struct{ ID, ICID, CalleeICID, Parent, Reason, Text string }

func (l ListedLeg) String() string {
	return fmt.Sprintf("\n  %s; id %.4s, ICID %.4s/%.4s, %s of %.4s", l.Text, l.ID, l.ICID, l.CalleeICID, cmp.Or(l.Reason, "leg"), l.Parent)
}

// Talk is an answered call in `call list`, by its numbers.
type Talk struct{ Caller, Answerer string }

// record is what users know of a call that one of them has dialled. It lasts as long as its caller
// talks. If the caller transfers, it goes on with the other party, unless that has a call of its own.
type record struct {
	caller, target     string
	start, answer, end span // answer is zero without one
	dialler            *leg
	heir               *leg        // that is being transferred by the leg which has the record
	answerer           *leg        // the dialler's last peer
	legs               []ListedLeg // for the reader of an error
	transferred        bool        // by its dialler, or by an heir
	inVain             bool        // at some time no person has answered
	missed             bool        // its last try has rung a user in vain
}

// miss is a call that has rung a user, and that no person has answered.
type miss struct {
	user   string
	record *record
}

func (w *world) noteDial(l *leg, target string) {
	l.record = &record{caller: l.party.name, target: target, start: w.event, dialler: l}
	w.records = append(w.records, l.record)
}

func (w *world) noteAnswer(caller *leg) {
	for _, l := range []*leg{caller, caller.peer} {
		if r := l.record; r != nil && r.dialler == l {
			r.answer, r.answerer = cmp.Or(r.answer, w.event), l.peer
			r.missed = r.missed && strings.HasPrefix(l.peer.service, MailboxPrefix)
		}
	}
}

func (w *world) noteEnd(l *leg) {
	if r := l.record; r != nil {
		r.end = w.event
		if r.heir != nil {
			r.heir.record = cmp.Or(r.heir.record, r)
		}
	}
}

// noteTransfer takes the transferor's leg in a blind transfer.
func (w *world) noteTransfer(l *leg) {
	if l.record != nil {
		l.record.heir, l.record.transferred = l.peer, true
	}
}

// noteJoin takes the transferor's legs in an attended one. Of two calls that it has made, the one goes on
// whose other party has answered first.
func (w *world) noteJoin(held, second *leg) {
	if held.peer.record == nil && second.peer.record == nil && second.since < held.since {
		held, second = second, held
	}
	for _, l := range []*leg{held, second} {
		if l.record != nil {
			l.record.heir = nil
		}
	}
	if second.peer.record == nil {
		w.noteTransfer(held)
	}
	r := cmp.Or(held.peer.record, second.peer.record, held.record)
	if held.peer.party == nil && second.peer.party != nil { // the person's call comes before one that the service has inherited
		r = cmp.Or(second.peer.record, r)
	}
	if held.peer.party == nil || second.peer.party == nil {
		r.inVain = true
	}
}

func (w *world) noteMiss(c *call) {
	r := c.caller.record
	if r == nil {
		r = c.caller.peer.record
	}
	r.inVain, r.missed = true, false
	for _, p := range c.rung {
		if !p.outside() {
			w.misses, r.missed = append(w.misses, miss{UserOf(p.name), r}), r.dialler == c.caller
		}
	}
}

// mayBeUnknown takes some misses of a removed user back. A successor routes those calls again, and
// their callers are told that there is no such number.
func (w *world) mayBeUnknown(user string, misses []miss) {
	for _, m := range slices.Clone(misses) {
		if m.user == user {
			w.misses, m.record.missed = without(w.misses, m), false
		}
	}
}

// has allows for a record's rounding to milliseconds.
func (s span) has(t, began time.Time) bool {
	// A record has whole milliseconds, of a clock that may be nanoseconds behind.
	return t.Sub(began)+time.Millisecond+time.Microsecond >= s.from && t.Sub(began)+time.Millisecond < s.to
}

func (s span) String() string { return fmt.Sprintf("%v to %v", s.from, s.to) }

func (r *record) String() string {
	return fmt.Sprintf("the call of %s to %s at %v", r.caller, r.target, r.start.from)
}

func (r *record) indexIn(lines []Listed, began time.Time) int {
	return slices.IndexFunc(lines, func(l Listed) bool { return r.start.has(l.Start, began) })
}

// checkRecords wants one line for each call that was dialled, and each user's missed calls.
func (w *world) checkRecords(stage Stage, began time.Time) error {
	lines, err := stage.List("")
	if err != nil {
		return err
	}
	errs := []error{checkLegs(lines)}
	for _, r := range w.records {
		i := r.indexIn(lines, began)
		if i < 0 {
			errs = append(errs, fmt.Errorf("cdr list lacks %v", r))
			continue
		}
		r.legs = lines[i].Legs
		errs = append(errs, w.checkLine(r, lines[i], began))
		lines = slices.Delete(lines, i, i+1)
	}
	for _, l := range lines {
		errs = append(errs, fmt.Errorf("cdr list has a further line: %s to %s at %v: %v", l.Caller, l.Dialled, l.Start.Sub(began), l.Legs))
	}
	for _, user := range Users {
		errs = append(errs, w.checkMissed(stage, user, began))
	}
	return errors.Join(errs...)
}

func (w *world) checkMissed(stage Stage, user string, began time.Time) error {
	lines, err := stage.List(user)
	errs := []error{err}
	for _, r := range w.records {
		switch listed := r.indexIn(lines, began) >= 0; {
		case listed && !r.inVain && r.answer != (span{}):
			errs = append(errs, fmt.Errorf("the missed calls of %s have %v, which a person has answered: %v", user, r, r.legs))
		case !listed && slices.Contains(w.misses, miss{user, r}):
			errs = append(errs, fmt.Errorf("the missed calls of %s lack %v: %v", user, r, r.legs))
		}
	}
	return errors.Join(errs...)
}

// checkLegs wants an ICID for each call, which its legs have and no other call, and the parent of each further leg.
func checkLegs(lines []Listed) error {
	var errs []error
	ids, icids := map[string]bool{}, map[string]bool{}
	for _, l := range lines {
		for _, leg := range l.Legs {
			ids[leg.ID] = true
		}
	}
	for _, l := range lines {
		complain := func(what string) {
			errs = append(errs, fmt.Errorf("in cdr list, the call of %s to %s %s: %v", l.Caller, l.Dialled, what, l.Legs))
		}
		switch {
		case l.ICID == "" || icids[l.ICID]:
			complain("has no ICID of its own")
		case slices.ContainsFunc(l.Legs, func(leg ListedLeg) bool { return leg.ICID != l.ICID && leg.CalleeICID != l.ICID }):
			complain("has a leg without its ICID")
		case slices.ContainsFunc(l.Legs, func(leg ListedLeg) bool { return leg.Reason != "" && !ids[leg.Parent] }):
			complain("has a further leg without its parent")
		case slices.ContainsFunc(l.Legs, func(leg ListedLeg) bool { return leg.Reason == "" && leg.Parent != "" }):
			complain("has a further leg without a reason")
		}
		icids[l.ICID] = true
	}
	return errors.Join(errs...)
}

// isShown reports whether a number in a list may stand for a party.
func (w *world) isShown(party, number string) bool {
	if IsOutside(party) {
		return number == Public(party) || w.site[party].Has("anonymous")
	}
	return number == UserOf(party) || w.site[party].Has("anonymous")
}

func (w *world) checkLine(r *record, l Listed, began time.Time) error {
	var problem string
	switch by := r.answerer; {
	case !w.isShown(r.caller, l.Caller):
		problem = "the caller " + l.Caller
	case l.Dialled != Dialled(r.caller, r.target):
		problem = "the number " + l.Dialled
	case by != nil && !r.answer.has(l.Answer, began), by == nil && !l.Answer.IsZero():
		problem = fmt.Sprintf("the answer at %v, want %v", l.Answer.Sub(began), r.answer)
	case !r.end.has(l.End, began):
		problem = fmt.Sprintf("the end at %v, want %v", l.End.Sub(began), r.end)
	case r.missed && !l.Missed && !r.transferred && (by == nil || strings.HasPrefix(by.service, MailboxPrefix)):
		problem = "another outcome than missed"
	case by == nil:
		return nil
	case l.Missed && !r.inVain:
		problem = "the outcome missed"
	case r.transferred:
		return nil
	case by.party != nil && !w.isShown(by.party.name, l.Answerer), strings.HasPrefix(by.service, MailboxPrefix) && l.Answerer != "mailbox":
		problem = fmt.Sprintf("%q as who has answered", l.Answerer)
	default:
		return nil
	}
	return fmt.Errorf("cdr list has %v with %s: %v", r, problem, l.Legs)
}

// checkTalks wants a line in `call list` for each two parties who talk.
func (w *world) checkTalks(stage Stage) error {
	talks, err := stage.Talks()
	errs := []error{err}
	for _, p := range w.parties {
		for _, l := range p.legs {
			if !l.established() || l.peer.party == nil || p.name > l.peer.party.name {
				continue
			}
			a, b := p.name, l.peer.party.name
			if !slices.ContainsFunc(talks, func(t Talk) bool {
				return w.isShown(a, t.Caller) && w.isShown(b, t.Answerer) || w.isShown(b, t.Caller) && w.isShown(a, t.Answerer)
			}) {
				errs = append(errs, fmt.Errorf("call list does not show that %s and %s talk: %v", a, b, talks))
			}
		}
	}
	return errors.Join(errs...)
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
