package view

import (
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
)

// FaultCell names the worst fault of a node in a word or two, such as "link down". It is empty
// for a fit node.
func FaultCell(n api.Node) draw.Cell {
	if n.Fitness == nil || len(n.Fitness.Faults) == 0 {
		return draw.Cell{}
	}
	worst := n.Fitness.Faults[0]
	cell := draw.Cell{Text: strings.ReplaceAll(worst.Alarm, "_", " "), Style: draw.Bad}
	if worst.Level == "warning" {
		cell.Style = draw.Warn
	}
	if worst.Alarm == "" {
		cell.Text = worst.Part + " crashes"
	}
	return cell
}
