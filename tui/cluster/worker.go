package cluster

import (
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// columns of a list of workers. What can be spared first has the highest number.
var columns = []draw.Column{
	{Title: "WORKER"}, {Title: "KIND", Spare: 4}, {Title: "NODE", Spare: 5}, {Title: "STATE"}, {Title: "STANDBY"}, {Title: "LAG", Right: true, Spare: 6},
	{Title: "USERS", Right: true}, {Title: "CALLS", Right: true, Spare: 1}, {Title: "LOAD", Right: true, Spare: 3}, {Title: "LAST MINUTE", Spare: 7}, {Title: "MODE", Spare: 2},
}

const sparkWidth = 12

// workers is a list of them in the order of the cluster, which is first sorted by
// users, then by calls.
func workers() view.List { return view.List{Columns: columns, Sort: -1, First: 6} }

// items are the rows of the workers.
func items(c *view.Context) []view.Item {
	out := make([]view.Item, 0, len(c.Status.Workers))
	for _, w := range c.Status.Workers {
		out = append(out, item(c, w))
	}
	return out
}

func item(c *view.Context, w api.Worker) view.Item {
	calls, figure := draw.Cell{Text: "-", Style: draw.Dim}, -1.0
	if w.Calls != nil {
		calls, figure = draw.Text(strconv.Itoa(*w.Calls)), float64(*w.Calls)
	}
	lag := draw.Cell{Text: strconv.FormatUint(w.Lag, 10), Style: draw.Dim}
	if w.Lag > 0 && !w.Synced {
		lag.Style = draw.Warn
	}
	loads := lastMinute(c, w.ID)
	return view.Item{ID: w.ID, Cells: []draw.Cell{
		{Text: w.ID, Style: draw.Strong}, draw.Text(w.Kind), draw.Text(w.Node), state(w), standby(w), lag, draw.Text(strconv.Itoa(w.Users)), calls,
		draw.Text(strconv.FormatFloat(w.Load, 'f', 2, 64)), {Text: draw.Spark(loads, view.History, sparkWidth), Style: draw.Series(0)}, mode(w),
	}, Order: []float64{5: float64(w.Lag), 6: float64(w.Users), 7: figure, 8: w.Load, 9: sum(loads), 10: 0}}
}

// lastMinute are a worker's loads, from the node's history if there is one.
func lastMinute(c *view.Context, id string) []float64 {
	if len(c.History) == 0 {
		return c.Loads[id]
	}
	loads := make([]float64, 0, view.History)
	for _, s := range c.History[max(0, len(c.History)-view.History):] {
		loads = append(loads, s.Loads[id])
	}
	return loads
}

// fitted lets the MODE column give way first while no worker has a mode.
func fitted(c *view.Context, l view.List) view.List {
	if !slices.ContainsFunc(c.Status.Workers, func(w api.Worker) bool { return mode(w).Text != "" }) {
		l.Columns = slices.Clone(l.Columns)
		l.Columns[len(l.Columns)-1].Spare = len(l.Columns)
	}
	return l
}

func sum(figures []float64) (all float64) {
	for _, f := range figures {
		all += f
	}
	return all
}

// state is that of a worker's own group, with the worker that serves it after a failover.
func state(w api.Worker) draw.Cell {
	cell := view.StateCell(w.State())
	if w.State() == api.StateFailedOver {
		cell.Text += " → " + w.Serving
	}
	return cell
}

func standby(w api.Worker) draw.Cell {
	sync := w.StandbyState()
	return draw.Cell{Text: strings.TrimSpace(w.Standby + " " + string(sync)), Style: view.StateCell(sync).Style}
}

func mode(w api.Worker) draw.Cell {
	m := w.Mode
	if w.Alone {
		m = strings.TrimSpace(m + " alone")
	}
	return draw.Cell{Text: m, Style: draw.Warn}
}

// missing says why nothing can be done with a worker; empty: it is there.
func missing(id string, there bool) string {
	switch {
	case there:
		return ""
	case id == "":
		return "no worker is selected"
	}
	return id + " is not in the cluster"
}

// actions are what can be done with a worker, as plans.
func actions(c *view.Context, s view.Screen, id string) []view.Key {
	w, there := c.Worker(id)
	gone := missing(id, there)
	plan := func(on, help, kind string, off string, hint bool) view.Key {
		if gone != "" {
			off = gone
		}
		return view.Key{On: []string{on}, Help: help, Role: api.Operator, Off: off, Hint: hint, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{view.Plan{Request: api.PlanRequest{Kind: kind, Target: id}}}
		}}
	}
	unless := func(so bool, why string) string {
		if so {
			return ""
		}
		return why
	}
	return []view.Key{
		plan("F", "fail over", api.WorkerFailover, unless(w.Standby != "", id+" has no standby"), true),
		plan("B", "give back", api.WorkerGiveback, unless(w.Serving != w.ID, id+" is already active"), w.Serving != w.ID),
		plan("D", "drain", api.WorkerDrain, unless(w.Mode != "drained", id+" is already drained"), false),
		plan("P", "pause automatic failover", api.WorkerPause, unless(w.Mode != "paused", id+" is already paused"), false),
		plan("R", "resume", api.WorkerResume, unless(w.Mode != "", id+" is neither drained nor paused"), w.Mode != ""),
	}
}

// Workers is the page of all workers.
type Workers struct{ list view.List }

// NewWorkers returns it, in the order of the cluster.
func NewWorkers() Workers { return Workers{workers()} }

// Title is its name.
func (Workers) Title() string { return "workers" }

// Command shows the same.
func (Workers) Command() string { return "bellwether worker list" }

// Typing reports whether the filter is being written.
func (s Workers) Typing() bool { return s.list.Typing() }

// Keys are those of the list and of the chosen worker.
func (s Workers) Keys(c *view.Context) []view.Key {
	return workerKeys(c, s, s.list, c.Height, func(l view.List) view.Screen { s.list = l; return s })
}

func workerKeys(c *view.Context, s view.Screen, l view.List, h int, put func(view.List) view.Screen) []view.Key {
	all := items(c)
	id := l.Chosen(all)
	_, there := c.Worker(id)
	keys := []view.Key{{On: []string{"enter"}, Help: "details", Hint: true, Off: missing(id, there), Do: func() (view.Screen, []view.Ask) {
		return s, []view.Ask{view.Open{Screen: Pair{id: id}}}
	}}}
	return append(append(keys, actions(c, s, id)...), l.Keys(all, h, put)...)
}

// Update moves in the list.
func (s Workers) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	s.list = s.list.Update(items(c), 0, c.Height, m)
	return s, nil
}

// View draws the list, and the load of every worker where there is room.
func (s Workers) View(c *view.Context, w, h int) []string {
	lines := fitted(c, s.list).View(items(c), w, h)
	if !c.Split {
		return lines
	}
	all := c.Status.Workers
	return withGrid(lines, len(all), func(i int) tile { return loadChart(c, all[i], "Load · "+all[i].ID) }, w, h)
}

// Detail draws the selected worker as its page does.
func (s Workers) Detail(c *view.Context, w, h int) (string, []string) {
	id := s.list.Chosen(items(c))
	if id == "" {
		return "", nil
	}
	return id, Pair{id}.View(c, w, h)
}
