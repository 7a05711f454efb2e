package monitor

import (
	"time"

	"bellwether/controller/fitness"
	"bellwether/controller/machine"
)

// minStep is the least step of the wall clock that speaks against it.
const minStep = 5 * time.Second

// readClocks judges this node's wall clock by the other fronts', and returns what to tell them.
func (mon *Monitor) readClocks(now time.Time) fitness.WallClock {
	r := fitness.ClockReading{Node: mon.cfg.Node, Others: map[string]fitness.WallClock{}, Own: fitness.WallClock{
		Now: now.UnixMilli(), Ahead: map[string]time.Duration{},
		Synchronized: machine.Synchronized(), Stepped: now.Sub(machine.Unstepped(now)).Abs() > minStep,
	}}
	for node, said := range mon.fronts.recent(now) {
		if said.Clock.Now == 0 {
			continue
		}
		r.Others[node] = said.Clock
		if ahead := time.UnixMilli(said.Clock.Now).Sub(said.received); ahead > 0 {
			r.Own.Ahead[node] = ahead
		}
	}
	mon.cfg.Fitness.Observe(mon.cfg.Machine.Now(), r)
	return r.Own
}

// ClockAhead returns how far this node's clock is ahead of the nearest that contradicts it, to
// within a message's delay. It is about 0 if another agrees, or if only this one is synchronised.
// known is false if no other node is heard.
func (mon *Monitor) ClockAhead() (ahead time.Duration, known bool) {
	rivalled := !machine.Synchronized()
	for _, said := range mon.fronts.recent(time.Now()) {
		if said.Clock.Now == 0 {
			continue
		}
		if by := said.received.Sub(time.UnixMilli(said.Clock.Now)); !known || by.Abs() < ahead.Abs() {
			ahead = by
		}
		known, rivalled = true, rivalled || said.Clock.Synchronized
	}
	if !rivalled {
		return 0, known
	}
	return ahead, known
}
