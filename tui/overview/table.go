package overview

import (
	"fmt"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/cluster"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// rowsAbove are the lines of the table's panel above its first row.
const rowsAbove = 2

var tableColumns = []draw.Column{
	{Title: "NODE", Max: 20}, {Title: "STATE"}, {Title: "ROLE", Spare: 2}, {Title: "SERVICE ADDRESS", Spare: 4},
	{Title: "CPU", Right: true, Spare: 3}, {Title: "USERS", Right: true, Spare: 1}, {Title: "WORKERS", Least: 20},
}

// firstRow is the first node of a panel of h lines that shows the selected one.
func firstRow(selected, h int) int { return max(0, selected-max(1, h-rowsAbove-1)+1) }

// nodeTable draws a row for each node, where cards have no room.
func nodeTable(c *view.Context, selected, w, h int) []string {
	nodes, up := c.Status.Nodes, 0
	t := draw.Table{Columns: tableColumns, Sorted: -1, Chosen: strconv.Itoa(selected)}
	for i, n := range nodes {
		if n.Connected {
			up++
		}
		if i >= firstRow(selected, h) && len(t.Rows) < h {
			t.Rows = append(t.Rows, draw.Row{ID: strconv.Itoa(i), Cells: nodeRow(c, n)})
		}
	}
	return draw.Panel("Nodes", fmt.Sprintf("%d of %d up", up, len(nodes)), t.Lines(w-2), w, h)
}

func nodeRow(c *view.Context, n api.Node) []draw.Cell {
	var pairs []string
	workers, users := draw.Cell{}, 0
	for _, x := range c.Status.Workers {
		if server, _ := c.Worker(x.Serving); server.Node == n.Name && x.Kind == "s-cscf" {
			users += x.Users
		}
		if x.Node != n.Name {
			continue
		}
		pair, style := x.ID+"⇄"+x.Standby, draw.Normal
		switch {
		case x.State() == api.StateNoService:
			pair, style = x.ID+" no service", draw.Bad
		case x.State() == api.StateFailedOver:
			pair, style = x.ID+"→"+x.Serving, draw.Warn
		case x.Standby == "":
			pair = x.ID
		case !x.Synced:
			pair, style = x.ID+"✗"+x.Standby, draw.Warn
		}
		pairs, workers.Style = append(pairs, pair), max(workers.Style, style)
	}
	workers.Text = strings.Join(pairs, "  ")
	load := draw.Cell{Text: fmt.Sprintf("%.0f %%", 100*n.CPU), Style: draw.Load(n.CPU)}
	return []draw.Cell{
		draw.Text(n.Name), nodeState(c, n), draw.Text(cluster.Role(n)), addresses(c.Status, n, 0), load, draw.Text(strconv.Itoa(users)), workers,
	}
}
