package cluster

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// Pair is the page of one worker, its group and who backs it up.
type Pair struct{ id string }

// Title names the worker.
func (p Pair) Title() string { return p.id }

// Command shows the same.
func (p Pair) Command() string { return "bellwether worker show " + view.Argument(p.id) }

// Keys are what can be done with the worker.
func (p Pair) Keys(c *view.Context) []view.Key { return actions(c, p, p.id) }

// Update has nothing to do: all that is shown comes with the status.
func (p Pair) Update(*view.Context, view.Msg) (view.Screen, []view.Ask) { return p, nil }

// View draws the worker's state and alarms, its pair, its figures and its load.
func (p Pair) View(c *view.Context, w, h int) []string {
	x, ok := c.Worker(p.id)
	if !ok {
		return draw.Crop([]string{removed(p.id)}, w, h)
	}
	head := styled(state(x)) + "  " + draw.Clean(x.Kind+" on "+x.Node)
	if m := mode(x); m.Text != "" {
		head += "  " + styled(m)
	}
	lines := slices.Concat([]string{head}, alarmLines(workerAlarms(c, x), max(1, h/5), w), spacer(h))
	if w >= view.TwoColumns {
		left := min(w/2+6, 56)
		lines = append(lines, draw.Beside(diagram(c, x, left-gutter), view.Properties(w-left, figures(x)...), left)...)
	} else {
		lines = slices.Concat(lines, diagram(c, x, w), spacer(h), view.Properties(w, figures(x)...))
	}
	return withChart(lines, loadChart(c, x, "Load"), w, h)
}

func loadChart(c *view.Context, x api.Worker, title string) tile {
	return tile{title, fmt.Sprintf("%.2f", x.Load), c.Chart(draw.Series(0), func(s api.Sample) float64 { return s.Loads[x.ID] })}
}

// diagram draws the active worker and the standby of a group, with the replication between them.
func diagram(c *view.Context, x api.Worker, w int) []string {
	const height, minBox = 4, 16
	active := view.StateCell(api.StateUp)
	if x.State() == api.StateNoService {
		active = view.StateCell(api.StateNoService)
	}
	sync := view.StateCell(x.StandbyState())
	box := min(22, max(minBox, (w-11)/2))
	link := w - 2*box
	if link < 3 {
		return view.Properties(w, view.Prop("Active", placed(c, x.Serving)), view.Property{Label: "Standby", Value: standby(x)})
	}
	side := func(title, id string, state draw.Cell) []string {
		return draw.Panel(title, "", draw.Indent([]string{draw.Strong.In(draw.Clean(placed(c, id))), styled(state)}), box, height)
	}
	var between []string
	if x.Standby != "" {
		lag := "lag " + strconv.FormatUint(x.Lag, 10)
		between = []string{
			"",
			sync.Style.In(strings.Repeat("─", (link-3)/2) + " ⇄ " + strings.Repeat("─", (link-2)/2)),
			strings.Repeat(" ", max(0, link-len(lag))/2) + draw.Dim.In(lag),
		}
	}
	return draw.Beside(draw.Beside(side("active", x.Serving, active), between, box), side("standby", x.Standby, sync), box+link)
}

// placed names a worker with its node.
func placed(c *view.Context, id string) string {
	if x, ok := c.Worker(id); ok {
		return id + " on " + x.Node
	}
	return "none"
}

func figures(x api.Worker) []view.Property {
	calls := ""
	if x.Calls != nil {
		calls = strconv.Itoa(*x.Calls)
	}
	var totals, failures string
	if t := x.Traffic; t.Calls+t.Registrations > 0 {
		totals = fmt.Sprintf("%d calls, %d registrations", t.Calls, t.Registrations)
	}
	if x.Traffic.Failures > 0 {
		failures = fmt.Sprint(x.Traffic.Failures, " failed")
	}
	return []view.Property{
		view.Prop("Users", strconv.Itoa(x.Users)),
		view.Prop("Calls", calls),
		view.Prop("Services", strings.Join(x.Services, ", ")),
		view.Prop("Traffic", fmt.Sprint(x.Traffic.Messages, " messages")),
		view.Prop("", totals),
		{Value: draw.Cell{Text: failures, Style: draw.Warn}},
		view.Prop("Group", fmt.Sprintf("%d, epoch %d", x.Group, x.Epoch)),
	}
}
