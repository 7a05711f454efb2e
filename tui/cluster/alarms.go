package cluster

import (
	"fmt"
	"slices"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// alarms are those of a node, or of all, in some lines.
func alarms(c *view.Context, node string, room, w int) []string {
	var lines []string
	all := slices.DeleteFunc(slices.Clone(c.Status.Alarms), func(a api.Alarm) bool { return node != "" && a.Node != node })
	for i, a := range all {
		if i == room-1 && len(all) > room {
			return append(lines, draw.Warn.In(fmt.Sprintf("... and %d more alarms", len(all)-i)))
		}
		style := draw.Warn
		if a.Severity == "critical" {
			style = draw.Bad
		}
		if a.Known != "" {
			style = draw.Dim
		}
		lines = append(lines, style.In(draw.Cut(draw.Clean("▲ "+a.Severity+": "+a.Text), w)))
	}
	return lines
}
