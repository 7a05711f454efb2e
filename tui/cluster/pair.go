package cluster

import (
	"fmt"
	"strconv"
	"strings"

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

// View draws who serves, who stands by and how well that follows.
func (p Pair) View(c *view.Context, w, h int) []string {
	x, ok := c.Worker(p.id)
	if !ok {
		return draw.Crop([]string{draw.Warn.In(draw.Clean(p.id) + " is not there any more.")}, w, h)
	}
	where := func(id string) string {
		if o, ok := c.Worker(id); ok {
			return id + " on " + o.Node
		}
		return "nobody"
	}
	lines := []string{
		draw.Strong.In(draw.Clean(x.ID)) + "  " + draw.Clean(x.Kind) + " of node " + draw.Clean(x.Node),
		"",
		"  " + draw.Clean(where(x.Serving)) + "  ⇄  " + draw.Clean(where(x.Standby)),
		"",
	}
	add := func(label string, c draw.Cell) {
		lines = append(lines, draw.Dim.In(draw.Fit(label, 16))+c.Style.In(draw.Clean(c.Text)))
	}
	add("Served by", served(x))
	add("Standby", standby(x))
	if len(x.Services) > 0 {
		add("Only for", draw.Text(strings.Join(x.Services, ", ")))
	}
	add("Records behind", draw.Text(strconv.FormatUint(x.Lag, 10)))
	add("Group, epoch", draw.Text(fmt.Sprintf("%d, %d", x.Group, x.Epoch)))
	add("Users", draw.Text(strconv.Itoa(x.Users)))
	if x.Calls != nil {
		add("Calls", draw.Text(strconv.Itoa(*x.Calls)))
	}
	add("Load", draw.Text(fmt.Sprintf("%.2f  %s", x.Load, draw.Spark(c.Loads[x.ID], view.History, min(view.History, max(0, w-24))))))
	if m := mode(x); m.Text != "" {
		add("Mode", m)
	}
	return draw.Crop(append(append(lines, ""), alarms(c, x.Node, h, w)...), w, h)
}
