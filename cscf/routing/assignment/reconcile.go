package assignment

import (
	"time"

	"bellwether/controller/state"
)

const (
	// settle is how long a group is served before it gives anybody up: a
	// process that was started by mistake, without what the right one holds,
	// has been refused by then.
	settle = 15 * time.Second
	// grace is how old an assignment must be to count as lost: the S-CSCF assigns a user
	// to a P-CSCF before that has seen the 200.
	grace = 10 * time.Second
	// doubt is the same for a group whose records may not be all here: who had
	// it before may come back with them.
	doubt          = 10 * time.Minute
	reconcileEvery = 5 * time.Minute
	maxFound       = 10000 // users found in one look; the rest at the next, at once
	batch          = 100   // commands proposed in one go
	batchPause     = 100 * time.Millisecond
)

// Reconcile looks, soon and then every few minutes, for users that the state assigns
// to the group and that the group knows nothing of: their registration was lost
// with a disk, or ended while nobody served the group. Each would count as a
// user for ever, and whoever calls it would be sent here in vain.
//
// It is called once, when the group has what its store holds. holds reports
// whether the group has a registration of a user. For one that it has not,
// lose is called: it asks again, with that locked which Hold is called under,
// and then calls Lose. So a registration under way is never mistaken for none.
//
// doubted says that the store may lack what the group's last server held.
func (t *Table) Reconcile(doubted bool, holds func(name string) bool, lose func(name string)) {
	wait := settle
	if doubted {
		wait = doubt
	}
	t.findAfter(wait, holds, lose)
}

// findAfter calls find after d, with the state as it was a grace period earlier.
func (t *Table) findAfter(d time.Duration, holds func(string) bool, lose func(string)) {
	t.later(d-grace, func() {
		earlier := t.cluster.State()
		t.later(grace, func() { t.find(earlier, holds, lose) })
	})
}

// find finds users who were the group's in an earlier state too, and gives them up.
func (t *Table) find(earlier *state.State, holds func(string) bool, lose func(string)) {
	var found []string
	for name, g := range t.cluster.State().Assignments(t.kind) {
		if g != t.group || holds(name) {
			continue
		}
		if was, _ := earlier.Assignment(t.kind, name); was != g {
			continue
		}
		if found = append(found, name); len(found) == maxFound {
			break
		}
	}
	t.giveUp(found, lose, func() {
		if len(found) == maxFound {
			t.later(batchPause, func() { t.find(earlier, holds, lose) })
		} else {
			t.findAfter(reconcileEvery, holds, lose)
		}
	})
}

// giveUp calls lose for each name, at a pace that leaves room for others.
func (t *Table) giveUp(names []string, lose func(string), then func()) {
	n := min(len(names), batch)
	for _, name := range names[:n] {
		lose(name)
	}
	if n == len(names) {
		then()
		return
	}
	t.later(batchPause, func() { t.giveUp(names[n:], lose, then) })
}

// later runs fn unless the table is stopped before.
func (t *Table) later(d time.Duration, fn func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.stopped {
		t.pending = t.cluster.After(d, fn)
	}
}

// Lose ends the assignment of a user whose registration the group has lost, and
// counts it, unless it has begun to end already.
func (t *Table) Lose(name string) {
	t.mu.Lock()
	g, ok := t.cluster.State().Assignment(t.kind, name)
	if t.users[name] != nil || !ok || g != t.group || t.stopped {
		t.mu.Unlock()
		return
	}
	t.lost, t.lostAt = t.lost+1, time.Now()
	t.mu.Unlock()
	t.Release(name)
}

// Lost is how many users' registrations the group has lost, and when the last
// was found.
func (t *Table) Lost() (n int, at time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.lost, t.lostAt
}
