package ring

import (
	"cmp"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
)

// maxEvents is how many events a screen keeps.
const maxEvents = 100

// event is a change of a PN that the screen has seen.
type event struct {
	at    time.Time
	pn    string
	text  string
	style draw.Style
}

// addEvents returns events, the newest first, with the differences between two rings.
func addEvents(events []event, before, after api.Ring, now time.Time) []event {
	var added []event
	for _, p := range after.PNs {
		add := func(text string, style draw.Style) {
			added = append(added, event{now, cmp.Or(p.Name, p.Address), text, style})
		}
		switch was, known := find(before, p.Address); {
		case !p.Up && (was.Up || !known):
			add("down", draw.Bad)
		case !p.Up:
		case !known:
			add("joined", draw.Good)
		case !was.Up:
			add("up", draw.Good)
		case isSuper(p) && !isSuper(was):
			add("promoted", draw.Good)
		case p.AttachedTo != "" && p.AttachedTo != was.AttachedTo:
			add("attached", draw.Normal)
		}
	}
	for _, p := range before.PNs {
		if _, known := find(after, p.Address); !known {
			added = append(added, event{now, cmp.Or(p.Name, p.Address), "left", draw.Warn})
		}
	}
	events = slices.Concat(added, events)
	return events[:min(len(events), maxEvents)]
}

// lines draws the event in w columns. An address that does not fit gets lines of its own.
func (e event) lines(w int) []string {
	head, pn := clock(e.at, w)+" "+e.style.In(e.text), draw.Clean(e.pn)
	if draw.Width(head)+1+draw.Width(pn) <= w {
		return []string{head + " " + pn}
	}
	return append([]string{head}, draw.Indent(draw.Wrap(pn, w-1))...)
}

// clock leaves out the seconds in a narrow panel.
func clock(at time.Time, w int) string {
	if w < 36 {
		return draw.Dim.In(at.Format("15:04"))
	}
	return draw.Dim.In(at.Format(time.TimeOnly))
}
