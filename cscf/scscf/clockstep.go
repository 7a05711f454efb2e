package scscf

import (
	"maps"
	"slices"
	"time"

	"bellwether/cscf/role"
)

// ClockStepped implements role.ClockWatcher.
func (c *CSCF) ClockStepped(step role.ClockStep) {
	if c.stopped.Load() {
		return
	}
	for l := range c.dialogs.locked() {
		for k, e := range l.sets {
			// One that has ended is left to the sweep, which writes its call record.
			if e.shift(step); step > 0 && e.kept && time.Until(e.ends()) > time.Second {
				l.settle(k, e, time.Now(), keeping{})
			}
		}
	}
	c.users.shift(step)
}

// shift also moves the start and the answer, so that the duration of a call stays right.
func (e *dialogSet) shift(step role.ClockStep) {
	times := []*time.Time{&e.Started, &e.Answered, &e.Heard, &e.Open, &e.Deadline, &e.floor}
	for i := range e.Dialogs {
		times = append(times, &e.Dialogs[i].Until)
	}
	for i := range e.Forks {
		times = append(times, &e.Forks[i].Started, &e.Forks[i].Answered)
	}
	for _, t := range times {
		*t = step.Shift(*t)
	}
}

func (g *registrar) shift(step role.ClockStep) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, impi := range slices.Collect(maps.Keys(g.users)) {
		u := g.at(impi)
		u.shift(step)
		if g.put(u); step > 0 {
			g.persist(impi, nil)
		}
	}
}

func (u *user) shift(step role.ClockStep) {
	for i := range u.Contacts {
		a := &u.Contacts[i]
		a.Expires, a.Since = step.Shift(a.Expires), step.Shift(a.Since)
	}
}

// nonceTime is the NonceTime of a user's uses, which a step cannot shift: nonces carry their time.
func (g *registrar) nonceTime(impi string, now time.Time) time.Time {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.user(impi).Uses.NonceTime(now)
}
