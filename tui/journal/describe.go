package journal

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
)

// causes are the reasons of takeovers, in words.
var causes = map[string]string{"exit": "process ended", "silent": "lease expired", "yield": "yielded", "planned": "planned", "operator": "forced"}

// Describe puts an entry of the audit log into one line.
func Describe(e api.AuditEntry) draw.Cell {
	var from, to string
	if _, err := fmt.Sscanf(strings.ReplaceAll(e.Detail, ",", " "), "from %s to %s", &from, &to); err == nil && e.What == "takeover" {
		if to == e.Target {
			return draw.Cell{Text: "← " + e.Target + " is active again", Style: draw.Good}
		}
		return draw.Cell{Text: "→ " + e.Target + " failed over to " + to + " (" + cmp.Or(causes[e.Reason], e.Reason) + ")", Style: draw.Warn}
	}
	if e.What == "unserve" {
		return draw.Cell{Text: "✗ " + e.Target + " has no service", Style: draw.Bad}
	}
	cell := draw.Text(strings.TrimSpace("· " + e.What + " " + e.Target))
	if slices.Contains(api.PlanKinds, e.What) && (e.Result == "begun" || e.Result == string(api.Done)) { // its steps are events of their own
		if cell.Text += " by " + e.Who + ": " + e.Result; strings.Contains(e.Detail, "; outage ") {
			cell.Text += "," + e.Detail[strings.LastIndex(e.Detail, " outage "):]
		}
		return cell
	}
	if strings.HasPrefix(e.Detail, e.Target+" ") {
		cell.Text = "· " + e.What
	}
	if e.Result != "" && e.Result != string(api.Done) {
		cell.Text, cell.Style = cell.Text+" "+e.Result, result(e).Style
	}
	if e.Detail != "" {
		cell.Text += ": " + e.Detail
	}
	return cell
}
