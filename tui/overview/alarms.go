package overview

import (
	"cmp"
	"fmt"
	"slices"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// urgency is the style of an alarm; the order of the styles is that of the alarms.
func urgency(a api.Alarm) draw.Style {
	switch {
	case a.Known != "", a.Planned:
		return draw.Dim
	case a.Severity == "critical":
		return draw.Bad
	}
	return draw.Warn
}

// alarms draws the most urgent alarms, as many of them with their remedies as there is room for.
func alarms(c *view.Context, w, h int) []string {
	all := slices.SortedStableFunc(slices.Values(api.RootCauses(c.Status.Alarms)), func(a, b api.RootCause) int {
		return cmp.Or(cmp.Compare(urgency(b.Alarm), urgency(a.Alarm)), view.CausesFirst(a.Alarm, b.Alarm))
	})
	if len(all) == 0 {
		return draw.Panel("Alarms", "", []string{draw.Good.In(" ✓ No alarms")}, w, h)
	}
	room, note := max(0, h-2), ""
	if len(all) > room {
		all, note = all[:room], draw.Warn.In(fmt.Sprint(len(all)-room, " more"))
	}
	spare := room - len(all)
	texts := make([][]string, len(all))
	for i, a := range all {
		if texts[i] = draw.Paragraph(urgency(a.Alarm), view.Headline(a), w-6); len(texts[i]) == 0 || len(texts[i])-1 > spare {
			texts[i] = []string{urgency(a.Alarm).In(draw.Cut(draw.Clean(view.Headline(a)), w-6))}
		}
		spare -= len(texts[i]) - 1
	}
	var lines []string
	for i, a := range all {
		text := texts[i]
		if remedy := draw.Paragraph(draw.Dim, a.WhatToDo, w-6); a.Known == "" && len(remedy) <= spare {
			text, spare = append(text, remedy...), spare-len(remedy)
		}
		mark := " ▲"
		if a.Planned {
			mark = " ○"
		} else if a.Severity == "critical" {
			mark = " ✗"
		}
		lines = append(lines, draw.Beside([]string{urgency(a.Alarm).In(mark)}, text, 3)...)
	}
	return draw.Panel("Alarms", note, lines, w, h)
}
