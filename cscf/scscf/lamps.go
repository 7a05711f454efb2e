package scscf

import (
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/service/notifier"
)

// lamps lists the calls of a subscriber as a watcher may see them.
func (t *dialogTable) lamps(impi string) (out []notifier.Dialog) {
	for l := range t.locked() {
		for _, e := range l.setsOf(impi) {
			for half, phase := range e.Halves.all() {
				if half == Originating && e.Owner == impi || half == Terminating && e.Callee == impi {
					out = append(out, e.lamp(l.c.core.State(), half, phase))
				}
			}
		}
	}
	slices.SortFunc(out, func(a, b notifier.Dialog) int { return strings.Compare(a.ID, b.ID) })
	return out
}

// setsOf returns the sets of a subscriber. Its first call builds the index by user, so a group that
// never asks keeps none. mu is held.
func (l *dialogs) setsOf(impi string) []*dialogSet {
	if l.byUser == nil {
		l.byUser = make(map[string][]*dialogSet)
		for _, e := range l.sets {
			l.indexUsers(e, 1)
		}
	}
	return l.byUser[impi]
}

// lamp describes a half of a session. Its id differs between the halves, so that the lamps
// of two users do not tell who talks to whom.
func (e *dialogSet) lamp(st *state.State, half, phase string) notifier.Dialog {
	id := hashOf(e.CallID, half+strconv.FormatUint(e.Branch, 36)).short()
	var caller string
	if e.UAC.Public {
		caller = e.By
	}
	callee, _ := st.Subscription(e.Callee)
	return notifier.Lamp(st, strconv.FormatUint(id, 36), half == Terminating, phase == Confirmed, caller, callee.Name)
}

// indexUsers adds a set to the index by user if there is one, or with -1 removes it.
func (l *dialogs) indexUsers(e *dialogSet, sign int) {
	if l.byUser == nil {
		return
	}
	for _, impi := range [...]string{e.Owner, e.Callee} {
		sets := slices.DeleteFunc(l.byUser[impi], func(other *dialogSet) bool { return other == e })
		if sign > 0 && impi != "" {
			sets = append(sets, e)
		}
		if l.byUser[impi] = sets; len(sets) == 0 {
			delete(l.byUser, impi)
		}
	}
}

// lampsChanged tells the notifier of a change of a set, and drops an index that nobody needs.
func (l *dialogs) lampsChanged(e *dialogSet) {
	if l.byUser == nil || !l.c.notifier.Watched() {
		if !l.keepsUsers {
			l.byUser = nil
		}
		return
	}
	l.c.notifier.Changed(e.Owner)
	l.c.notifier.Changed(e.Callee)
}
