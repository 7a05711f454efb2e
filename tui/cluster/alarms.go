package cluster

import (
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// alarms draws those of a node, or of all nodes, in at most room lines.
func alarms(c *view.Context, node string, room, w int) []string {
	return alarmLines(slices.DeleteFunc(slices.Clone(c.Status.Alarms), func(a api.Alarm) bool { return node != "" && a.Node != node }), room, w)
}

// workerAlarms are those about a worker, and those about its node as a whole.
func workerAlarms(c *view.Context, x api.Worker) []api.Alarm {
	return slices.DeleteFunc(slices.Clone(c.Status.Alarms), func(a api.Alarm) bool {
		code, _, _ := strings.Cut(a.Key, "@")
		_, subject, _ := strings.Cut(code, ":")
		if _, ok := c.Worker(subject); ok {
			return subject != x.ID
		}
		return a.Node != x.Node
	})
}

// alarmLines wraps the alarms where they all fit into room lines, and else cuts each to one line.
func alarmLines(all []api.Alarm, room, w int) []string {
	var wrapped, cut []string
	for _, a := range api.RootCauses(all) {
		if a.Code == "" && len(a.Consequences) == 1 { // such as the one about a worker
			a = api.RootCause{Alarm: a.Consequences[0]}
		}
		style, text := draw.Warn, a.Level()+": "+view.Headline(a)
		switch {
		case a.Planned:
			style = draw.Dim
		case a.Known != "":
			style, text = draw.Dim, "acknowledged: "+a.Text
		case a.Severity == "critical":
			style = draw.Bad
		}
		wrapped = append(wrapped, draw.Beside([]string{style.In("▲")}, draw.Paragraph(style, text, w-2), 2)...)
		cut = append(cut, style.In(draw.Cut("▲ "+draw.Clean(text), w)))
	}
	switch {
	case len(wrapped) <= room:
		return wrapped
	case len(cut) <= room:
		return cut
	case room == 1:
		more := fmt.Sprintf(" +%d more", len(cut)-1)
		return []string{draw.Cut(cut[0], w-len(more)) + draw.Warn.In(more)}
	}
	return append(cut[:room-1], draw.Warn.In(fmt.Sprintf("  and %d more alarms", len(cut)-room+1)))
}
