package chain

import (
	"maps"
	"slices"
	"strings"
)

// Shrink returns a script that still fails after the same action, from which no action and no word can be dropped.
// play returns what has come of a script; it should try one with a fault several times.
func Shrink(s Script, failure Result, play func(Script) Result) (Script, Result) {
	s.Actions = failure.Done
	keep := func(smaller Script) {
		r := play(smaller)
		if r.Err != nil && r.At == failure.At {
			s, failure = Script{smaller.Site, r.Done}, r
		}
	}
	if i := slices.IndexFunc(s.Actions, func(a Action) bool { return a.Fault != nil }); i >= 0 {
		calm := slices.Clone(s.Actions)
		calm[i].Fault = nil
		keep(Script{s.Site, calm})
	}
	dropAll(len(s.Actions), func(from, to int) int {
		keep(Script{s.Site, slices.Delete(slices.Clone(s.Actions), from, to)})
		return len(s.Actions)
	})
	dropAll(len(s.Site.words()), func(from, to int) int {
		keep(Script{s.Site.without(s.Site.words()[from:to]), s.Actions})
		return len(s.Site.words())
	})
	return s, failure
}

// dropAll tries to drop ever smaller parts of n things, the last first. drop returns how many are left.
func dropAll(n int, drop func(from, to int) int) {
	for size := max(n/2, 1); size > 0; size /= 3 {
		for to := n; to > 0; to = min(n, to-size) {
			n = drop(max(0, to-size), to)
		}
		if size == 2 {
			size = 3
		}
	}
}

// word is a habit of a subject; without one it stands for the second phone.
type word struct{ subject, habit string }

func (s Site) words() (all []word) {
	for _, subject := range s.subjects() {
		if subject == SecondPhone {
			all = append(all, word{subject: subject})
		}
		for _, habit := range s[subject] {
			all = append(all, word{subject, habit})
		}
	}
	return all
}

func (s Site) without(words []word) Site {
	s = maps.Clone(s)
	for _, w := range words {
		s[w.subject] = without(s[w.subject], w.habit)
	}
	if slices.Contains(words, word{subject: SecondPhone}) {
		delete(s, SecondPhone)
	}
	if !s["21"].Has("mailbox") { // nothing may lead to it
		for subject, habits := range s {
			s[subject] = slices.DeleteFunc(slices.Clone(habits), func(h string) bool { return strings.HasSuffix(h, MailboxPrefix+"21") })
		}
	}
	return s
}
