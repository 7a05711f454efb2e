package state

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// A record that names targets keeps a mark for each one that is of the home domain: the name, and
// its TargetHolder. A reference rings no other user than that holder.

// Impersonal is the holder of every ring group, room and attendant. Such a number stands for a
// function, so whatever names the number reaches it.
const Impersonal Holder = math.MaxUint64

// TargetHolder is HolderOf that also knows the Impersonal identities.
func (s *State) TargetHolder(identity string) Holder {
	if h := s.HolderOf(identity); h != 0 {
		return h
	}
	user, isSIP := strings.CutPrefix(identity, sipScheme)
	number, _, _ := strings.Cut(user, "@")
	if e, _ := s.Extension(number); isSIP && e.Answers() || s.UserServices(identity).Attendant {
		return Impersonal
	}
	return 0
}

const holderSeparator = " #"

func markOf(name string, h Holder) string {
	if h == 0 {
		return name
	}
	return name + holderSeparator + strconv.FormatUint(uint64(h), 36)
}

// MarkedName returns the target of a mark.
func MarkedName(mark string) string {
	name, _, _ := strings.Cut(mark, holderSeparator)
	return name
}

// Marked reports whether some marks have one of a target.
func (n Names) Marked(target string) bool {
	return slices.ContainsFunc(n, func(mark string) bool { return MarkedName(mark) == target })
}

// bound returns the marks of a target that have a holder. Concurrent edits may leave several.
func (n Names) bound(target string) (marks []string) {
	for _, mark := range n {
		if mark != target && MarkedName(mark) == target {
			marks = append(marks, mark)
		}
	}
	return marks
}

// Lapsed reports whether a target is a user now, and was named for another holder.
func (n Names) Lapsed(target string, current Holder) bool {
	if current == 0 || current == Impersonal {
		return false
	}
	marks := n.bound(target)
	return len(marks) > 0 && !slices.Contains(marks, markOf(target, current))
}

// Unmark returns the marks without those of some targets, which are being named again.
func (n Names) Unmark(targets ...string) Names {
	return NamesOf(slices.DeleteFunc(slices.Clone(n), func(mark string) bool { return slices.Contains(targets, MarkedName(mark)) })...)
}

// Mark returns the marks of some targets. One that has a holder in n keeps it. For each other one,
// find says who holds it now, and whether it is of the home domain although nobody does.
func (n Names) Mark(targets []string, find func(target string) (h Holder, internal bool)) Names {
	var marks []string
	for _, target := range targets {
		if bound := n.bound(target); len(bound) > 0 || target == "" {
			marks = append(marks, bound...)
			continue
		}
		if h, internal := find(target); h != 0 || internal || slices.Contains(n, target) {
			marks = append(marks, markOf(target, h))
		}
	}
	return NamesOf(marks...)
}

// Identities returns those that a route names: its users, or its mailbox.
func (r *Route) Identities() []string {
	if r.Mailbox != "" {
		return []string{r.Mailbox}
	}
	return r.Users
}

// Bind returns a route with the current holders of its identities, where it has none.
func (s *State) Bind(r Route) Route {
	if s.Schema() < HolderVersion {
		return r
	}
	identities := r.Identities()
	holders := make([]Holder, len(identities))
	copy(holders, r.Holders)
	for i, identity := range identities {
		if holders[i] == 0 {
			holders[i] = s.TargetHolder(identity)
		}
	}
	if slices.ContainsFunc(holders, func(h Holder) bool { return h != 0 }) {
		r.Holders = holders
	}
	return r
}

// Lapsed is Names.Lapsed for one of a route's identities.
func (s *State) Lapsed(r *Route, identity string) bool {
	if len(r.Holders) == 0 {
		return false
	}
	i := slices.Index(r.Identities(), identity)
	if i < 0 || r.Holders[i] == 0 {
		return false
	}
	current := s.HolderOf(identity)
	return current != 0 && current != r.Holders[i]
}

func (r Route) hasHolders() bool { return len(r.Holders) > 0 }
