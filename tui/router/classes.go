package router

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
)

// class is a service class of cscf/eventrouter.
type class struct{ name, limit, messages string }

// classes are in order of priority, the highest first.
var classes = []class{
	{"heartbeat", "hard limit", "Heartbeats between active and standby"},
	{"dialog", "hard limit", "Responses, ACK, CANCEL, in-dialog requests"},
	{"emergency", "full queue", "Initial emergency requests"},
	{"re-register", "800 ms delay", "REGISTER of a registered user"},
	{"invite", "400 ms delay", "Initial INVITE"},
	{"register", "200 ms delay", "Initial REGISTER"},
	{"message", "100 ms delay", "MESSAGE"},
	{"subscribe", "50 ms delay", "SUBSCRIBE, PUBLISH"},
}

func total(shed map[string]uint64) (sum uint64) {
	for _, n := range shed {
		sum += n
	}
	return sum
}

// Shed lists the classes of which a router shed messages, the most frequent first.
func Shed(r *api.Router) string {
	var all []string
	by := r.Refused
	for _, class := range slices.SortedFunc(maps.Keys(by), func(a, b string) int { return cmp.Or(cmp.Compare(by[b], by[a]), cmp.Compare(a, b)) }) {
		if by[class] > 0 {
			all = append(all, fmt.Sprintf("%d %s", by[class], class))
		}
	}
	return strings.Join(all, ", ")
}

// classPanel draws what a node shed of each class, including those that only a newer node knows.
func classPanel(n api.Node, w, h int) []string {
	var shed map[string]uint64
	if n.Router != nil {
		shed = n.Router.Refused
	}
	all := slices.Clone(classes)
	for _, name := range slices.Sorted(maps.Keys(shed)) {
		if !slices.ContainsFunc(classes, func(c class) bool { return c.name == name }) {
			all = append(all, class{name: name})
		}
	}
	all = all[max(0, min(len(all), len(all)-(h-3))):] // the last classes are shed first
	t := draw.Table{Sorted: -1, Columns: []draw.Column{
		{Title: "CLASS", Max: 16}, {Title: "SHED", Right: true}, {Title: "SHED AT", Spare: 1}, {Title: "MESSAGES", Spare: 2, Least: 20},
	}}
	for _, c := range all {
		count := warnIf(shed[c.name] > 0, strconv.FormatUint(shed[c.name], 10))
		if n.Router == nil {
			count.Text = "-"
		}
		t.Rows = append(t.Rows, draw.Row{Cells: []draw.Cell{{Text: c.name, Style: count.Style}, count, {Text: c.limit, Style: draw.Dim}, {Text: c.messages, Style: draw.Dim}}})
	}
	return draw.Panel(titled("Shed by class", n), "", t.Lines(w-3), w, h)
}
