package view

import (
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
)

// FirstSteps says what to do first in an empty installation, and is nil for any other. Its lines
// are sentences, and commands with an indentation; each fits a panel of 80 columns.
func FirstSteps(s api.Status, agentGroups int) []string {
	switch {
	case s.Cluster == "" && s.Ring == nil: // stored data is not known yet
		return nil
	case s.Subscribers+s.Users+s.Trunks+agentGroups > 0:
		return nil
	case Standalone(s):
		return []string{
			"Visitors cannot call yet. Add an agent group (terminal UI: w, then a):",
			"  bellwether webcall group add default --agent 21@pbx.example.org",
			"Then try the PBX, the agent and the audio:",
			"  bellwether webcall check",
		}
	}
	return []string{
		"There are no users or trunks yet. Add a user (terminal UI: 6, then a):",
		"  bellwether user add 21 --name Anna --mailbox",
		"Or set up a whole office from a file. Copy the example, edit it, apply it:",
		"  cp -r /usr/share/doc/bellwether/examples/office . && cd office",
		"  bellwether config apply office.yaml --new-passwords",
	}
}

// FirstStepsPanel draws FirstSteps in at most half of h lines; nil where there are none.
func FirstStepsPanel(s api.Status, agentGroups, w, h int) []string {
	var lines []string
	for _, line := range FirstSteps(s, agentGroups) {
		if command, ok := strings.CutPrefix(line, "  "); ok {
			lines = append(lines, draw.Beside(nil, draw.Paragraph(draw.Strong, command, w-6), 2)...)
		} else {
			lines = append(lines, draw.Paragraph(draw.Normal, line, w-4)...)
		}
	}
	if lines == nil {
		return nil
	}
	return draw.Panel("First steps", "", draw.Indent(lines), w, min(len(lines)+2, h/2))
}
