package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// cards draws the nodes side by side. Their CPU charts have one height and one scale.
func cards(c *view.Context, selected, w, h int) []string {
	nodes := c.Status.Nodes
	texts, charts := make([][]string, len(nodes)), make([]draw.Chart, len(nodes))
	high, top := 0, 10.0
	for i, n := range nodes {
		texts[i] = card(c, n, w/len(nodes)-4, h-2)
		charts[i] = c.Chart(draw.Load(n.CPU), func(s api.Sample) float64 { return 100 * s.Nodes[n.Name].CPU })
		high, top = max(high, len(texts[i])), max(top, charts[i].Top())
	}
	return columns(w, len(nodes), func(i, w int) []string {
		n := nodes[i]
		charts[i].Least = top
		lines := slices.Concat(texts[i], make([]string, high-len(texts[i])), cpu(n, charts[i], w-4, h-2-high))
		border, name := draw.Dim, draw.Title.In(draw.Cut(draw.Clean(n.Name), w/3))
		if i == selected {
			border, name = draw.Title, draw.Chosen.In("▶ "+draw.Plain(name)+" ")
		}
		if n.Down() {
			border = draw.Bad
		}
		state, role := nodeState(c, n), ""
		if n.Leader && n.Connected {
			role = draw.Strong.In("leader")
		} else if n.Controller && !n.Votes {
			role = draw.Dim.In("non-voter")
		}
		return draw.Frame(border, name+" "+state.Style.In(state.Text), role, draw.Indent(lines), w, h)
	})
}

// nodeState is the state of a node, and for how long one has been down. A fault takes the place of
// a state that no operator has chosen.
func nodeState(c *view.Context, n api.Node) draw.Cell {
	state := c.Status.NodeState(n)
	if fault := view.FaultCell(n); fault.Text != "" && (state == api.StateUp || state == api.StateFailedOver && !n.FailedOver) {
		return fault
	}
	cell := view.StateCell(state)
	i := slices.IndexFunc(c.Status.Alarms, func(a api.Alarm) bool { return a.Code == "node_down:"+n.Name })
	if i >= 0 && !n.Connected {
		cell.Text += " " + draw.Span(c.Now.Sub(c.Status.Alarms[i].Since))
	}
	return cell
}

// card is the content of a node's card: its addresses and its workers.
func card(c *view.Context, n api.Node, w, h int) []string {
	var own, guests []api.Worker
	for _, x := range c.Status.Workers {
		if server, _ := c.Worker(x.Serving); x.Node == n.Name {
			own = append(own, x)
		} else if server.Node == n.Name {
			guests = append(guests, x)
		}
	}
	address := addresses(c.Status, n, w)
	lines := []string{address.Style.In(draw.Clean(address.Text))}
	rows := workerRows(c, n, slices.Concat(own, guests), w)
	if len(lines)+len(rows) <= h {
		return draw.Crop(append(lines, align(rows, w)...), w, h)
	}
	ids := "+" // no room for a row each
	for _, x := range guests {
		ids += " " + draw.Clean(x.ID)
	}
	lines = append(append(lines, align(rows[:1+len(own)], w)...), draw.Warn.In(ids))
	return draw.Crop(lines, w, h)
}

// addresses are the service addresses that a node holds, or where its own one went. Where w
// columns have no room for those of other nodes, it names these nodes.
func addresses(s api.Status, n api.Node, w int) draw.Cell {
	if n.Holder != "" {
		return draw.Cell{Text: n.Service + " → " + n.Holder, Style: draw.Warn}
	}
	if n.Witness {
		return draw.Text("witness")
	}
	own := cmp.Or(n.Service, n.Service6, "no service address")
	long, short := own, own
	for _, other := range s.Nodes {
		if other.Holder == n.Name {
			long, short = long+" + "+other.Service, short+" + "+other.Name+"'s"
		}
	}
	if len(long) > w {
		return draw.Text(short)
	}
	return draw.Text(long)
}

var kinds = map[string]string{"p-cscf": "P-CSCF", "i-cscf": "I-CSCF", "s-cscf": "S-CSCF", "webcall": "web", "voicemail": "mail", "pn": "ring"}

// The fields of a worker's row.
const (
	idField = iota
	kindField
	stateField
	usersField
	callsField
	standbyField
	loadField
)

var heads = []string{
	usersField: draw.Dim.In("users"), callsField: draw.Dim.In("calls"), standbyField: draw.Dim.In(" pair"), loadField: draw.Dim.In("load"),
}

// spareFields are left out in this order where a card is narrow.
var spareFields = []int{loadField, kindField, callsField, usersField}

// wording is how much a row says. A card has the longest that fits.
type wording int

const (
	full  wording = iota
	short         // the node in place of the worker that serves, and few letters for no standby
	least         // no kind, and no name but the worker's own
)

// workerRows are the heads and a row for each worker.
func workerRows(c *view.Context, n api.Node, workers []api.Worker, w int) (rows [][]string) {
	for words := range least + 1 {
		rows = [][]string{make([]string, len(heads))}
		for _, x := range workers {
			rows = append(rows, workerRow(c, n, x, w, words))
			if serves(rows[len(rows)-1]) {
				rows[0] = heads
			}
		}
		if !slices.ContainsFunc(align(rows, w), func(line string) bool { return draw.Width(line) > w }) {
			break
		}
	}
	return rows
}

// shortID fits a worker's ID into a third of w columns. It keeps the end, in which those of a node differ.
func shortID(id string, w int) string {
	id = draw.Clean(id)
	if over := draw.Width(id) - w/3; over > 0 {
		return ansi.TruncateLeft(id, over+1, "…")
	}
	return id
}

// workerRow is a worker as the card of node n shows it: its own, or one that it serves for.
func workerRow(c *view.Context, n api.Node, x api.Worker, w int, words wording) []string {
	id, state := shortID(x.ID, w), x.State()
	row := make([]string, loadField+1)
	row[idField], row[kindField] = draw.Strong.In(id), draw.Dim.In(draw.Clean(cmp.Or(kinds[x.Kind], x.Kind)))
	if words == least {
		row[kindField] = ""
	}
	server, _ := c.Worker(x.Serving)
	switch {
	case state == api.StateNoService:
		row[stateField] = draw.Bad.In(string(state))
		return row
	case x.Node != n.Name:
		row[idField], row[stateField] = draw.Warn.In("+"+id), draw.Good.In(string(api.StateActive))
	case state == api.StateFailedOver && server.Node != n.Name:
		to := [...]string{full: " → " + draw.Clean(x.Serving), short: " → " + draw.Clean(server.Node), least: ""}
		row[stateField] = draw.Warn.In(cmp.Or(draw.Clean(x.Mode), string(state)) + to[words])
		return row
	case x.Mode != "":
		row[stateField] = draw.Warn.In(draw.Clean(x.Mode))
	default:
		row[stateField] = view.StateCell(state).Style.In(string(state))
	}
	if x.Users > 0 || x.Kind == "p-cscf" || x.Kind == "s-cscf" {
		row[usersField] = strconv.Itoa(x.Users)
	}
	if x.Calls != nil {
		row[callsField] = strconv.Itoa(*x.Calls)
	}
	row[standbyField] = " " + standby(x, w, words)
	row[loadField] = draw.Series(0).In(draw.Spark(c.Loads[x.ID], view.History, 10))
	return row
}

func standby(x api.Worker, w int, words wording) string {
	partner := shortID(x.Standby, w)
	if words == least {
		partner = ""
	}
	switch state := x.StandbyState(); {
	case x.Kind == "pn": // the ring has the replicas
		return ""
	case state == api.StateInSync:
		return draw.Dim.In("⇄ ") + partner
	case state == api.StateNoStandby:
		return draw.Warn.In([...]string{full: string(state), short: "✗ none", least: "none"}[words])
	case w < 34 || words > full:
		return draw.Warn.In("✗ " + partner)
	default:
		return draw.Warn.In("✗ " + partner + " " + string(state))
	}
}

// serves reports whether a row has figures. Any other row ends with its state.
func serves(row []string) bool { return row[loadField] != "" }

// align puts the fields of rows into columns.
func align(rows [][]string, w int) []string {
	widths := make([]int, loadField+1)
	for _, row := range rows {
		for i, field := range row {
			if i != stateField || serves(row) {
				widths[i] = max(widths[i], draw.Width(field))
			}
		}
	}
	total := func(gap int) (sum int) {
		for _, width := range widths {
			if width > 0 {
				sum += width + gap
			}
		}
		return sum - gap
	}
	for _, spare := range spareFields {
		if total(1) > w || spare == kindField && w < 30 {
			widths[spare] = 0
		}
	}
	gap := " "
	if total(2) <= w {
		gap = "  "
	}
	lines := make([]string, len(rows))
	for y, row := range rows {
		var fields []string
		for i, field := range row {
			switch {
			case i == stateField && !serves(row):
				fields = append(fields, field)
			case widths[i] == 0:
			case i == usersField || i == callsField:
				fields = append(fields, draw.Right(field, widths[i]))
			default:
				fields = append(fields, draw.Fit(field, widths[i]))
			}
		}
		lines[y] = strings.TrimRight(strings.Join(fields, gap), " ")
	}
	return lines
}

// cpu fills h lines with the CPU use of a node: a chart, and under it the figure with a meter.
func cpu(n api.Node, chart draw.Chart, w, h int) []string {
	if h < 1 {
		return nil
	}
	if !n.Connected {
		chart.Style = draw.Dim
		return append(chart.Lines(w, h-1), draw.Dim.In("cpu -"))
	}
	meter := draw.Dim.In("cpu ") + chart.Style.In(draw.Meter(n.CPU, max(5, w/6))) + fmt.Sprintf(" %.0f %%", 100*n.CPU)
	footer := draw.Join(w, draw.Part{Text: meter}, draw.Part{Text: draw.Dim.In("mem ") + fmt.Sprint(n.Memory>>20, " MB"), Spare: 1})
	if scale := fmt.Sprintf(" 0–%.0f %%", chart.Top()); h > 1 && draw.Width(footer+scale) <= w {
		footer += draw.Dim.In(draw.Right(scale, w-draw.Width(footer)))
	}
	return append(chart.Lines(w, h-1), footer)
}
