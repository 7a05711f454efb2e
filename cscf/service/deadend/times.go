package deadend

import (
	"math/bits"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/hours"
)

// A call may pass several numbers with opening hours. Only the combinations that occur are
// followed: the day shift and the night shift of a group are never both closed.

const (
	slotLength   = 15 * time.Minute
	slotsPerWeek = int(7 * 24 * time.Hour / slotLength)
)

// monday begins the week that stands for all.
var monday = time.Date(2024, time.January, 8, 0, 0, 0, 0, time.UTC)

// week is a set of slots.
type week [(slotsPerWeek + 63) / 64]uint64

var wholeWeek = slotsOf(hours.Schedule{})

// slotsOf returns those at whose start a schedule is open.
func slotsOf(s hours.Schedule) (w week) {
	for slot := range slotsPerWeek {
		if s.Open(monday.Add(time.Duration(slot) * slotLength)) {
			w[slot/64] |= 1 << (slot % 64)
		}
	}
	return w
}

func (w week) has(slot int) bool { return w[slot/64]&(1<<(slot%64)) != 0 }

func (w week) without(other week) week {
	for i := range w {
		w[i] &^= other[i]
	}
	return w
}

// first returns the earliest slot; false if there is none.
func (w week) first() (slot int, ok bool) {
	for i, word := range w {
		if word != 0 {
			return 64*i + bits.TrailingZeros64(word), true
		}
	}
	return 0, false
}

type weekKey struct{ week, zone string }

// openSlots returns when some hours are open, apart from closed days and the night switch.
func (w *walker) openSlots(h *state.OpeningHours) week {
	key := weekKey{h.Week, h.Timezone}
	open, known := w.weeks[key]
	if !known {
		open = wholeWeek // as for a call, if the hours cannot be read
		if s, err := hours.Parse(h.Week, h.Timezone, ""); err == nil {
			open = slotsOf(s)
		}
		w.weeks[key] = open
	}
	return open
}

// moment is when a call is placed.
type moment struct {
	slot int
	// exception, if it has hours, is closed against them: by its night switch, or by a closed day.
	// So are then all with the same closed days, and all whose night switch is on.
	exception state.Extension

	alike  week // the slots in which the call goes the same way
	closed bool // it has met a number that is
}

// isClosed is reach.Call.ClosedIf.
func (w *walker) isClosed(e state.Extension) bool {
	at, h := &w.moment, e.Hours
	// Members are not closed together by chance, so their night switches count only when they are on.
	mayClose := !w.member || h.Night || h.ClosedDays != ""
	if mayClose && !slices.ContainsFunc(w.exceptions, func(known state.Extension) bool { return known.Number == e.Number }) {
		w.exceptions = append(w.exceptions, e)
	}
	if x := at.exception.Hours; x != nil && (e.Number == at.exception.Number || h.Night || h.ClosedDays != "" && h.ClosedDays == x.ClosedDays) {
		at.closed = true
		return true
	}
	open := w.openSlots(h)
	if open.has(at.slot) {
		at.alike = at.alike.without(wholeWeek.without(open))
		return false
	}
	at.alike, at.closed = at.alike.without(open), true
	return true
}

// atAllTimes places a call once for each way that the opening hours can give it.
func (w *walker) atAllTimes(place func()) {
	w.exceptions = append(w.exceptions[:0], state.Extension{})
	for i := 0; i < len(w.exceptions); i++ { // calls add to them
		left := wholeWeek
		for slot, ok := left.first(); ok; slot, ok = left.first() {
			w.moment = moment{slot: slot, exception: w.exceptions[i], alike: wholeWeek}
			place()
			left = left.without(w.moment.alike)
		}
	}
}
