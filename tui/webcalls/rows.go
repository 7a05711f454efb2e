package webcalls

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

const stateQueued = "queued"

var columns = [sections][]draw.Column{
	calls: {
		{Title: "FROM", Least: 10, Max: 24}, {Title: "GROUP", Spare: 4, Max: 16}, {Title: "AGENT", Least: 20, Max: 28},
		{Title: "STATE"}, {Title: "TIME", Right: true, Spare: 3}, {Title: "CODEC", Spare: 5},
		{Title: "LOSS", Right: true, Spare: 1}, {Title: "JITTER", Right: true, Spare: 2}, {Title: "MOS", Right: true},
		{Title: "PROXY", Spare: 6}, {Title: "SUBJECT", Least: 12, Spare: 7},
	},
	queue: {
		{Title: "GROUP", Max: 16}, {Title: "POSITION", Right: true}, {Title: "WAITING", Right: true},
		{Title: "FROM", Least: 10, Max: 24}, {Title: "PROXY", Spare: 2}, {Title: "SUBJECT", Least: 10, Spare: 1},
	},
	agents: {{Title: "AGENT", Least: 20}, {Title: "PRESENCE"}, {Title: "CALLS", Right: true}, {Title: "GROUPS", Least: 10}},
	groups: {
		{Title: "GROUP", Least: 12}, {Title: "VISITORS SEE"}, {Title: "AGENTS", Right: true}, {Title: "STRATEGY"}, {Title: "PRESENCE", Spare: 1},
		{Title: "DIRECT", Spare: 5}, {Title: "CALLS PER AGENT", Right: true, Spare: 7}, {Title: "RING", Right: true, Spare: 3},
		{Title: "WRAP-UP", Right: true, Spare: 6}, {Title: "MAX QUEUE", Right: true, Spare: 2}, {Title: "MAX WAIT", Right: true, Spare: 4},
	},
	proxies: {
		{Title: "PROXY"}, {Title: "ACTIVE", Spare: 1}, {Title: "NODE", Spare: 2}, {Title: "PAGE"}, {Title: "REGISTRATION", Least: 12},
		{Title: "CONNECTIONS", Right: true, Spare: 3}, {Title: "REDIRECTED", Right: true, Spare: 4},
	},
}

var balancerColumns = []draw.Column{
	{Title: "PROXY"}, {Title: "NODE", Spare: 5}, {Title: "CONNECTIONS", Right: true}, {Title: "QUEUED", Right: true, Spare: 1},
	{Title: "REDIRECTED", Right: true}, {Title: "STARTED", Right: true, Spare: 6}, {Title: "ANSWERED", Right: true, Spare: 3},
	{Title: "REFUSED", Right: true, Spare: 4}, {Title: "RESUMED", Right: true, Spare: 7},
	{Title: "LOSS", Right: true, Spare: 8}, {Title: "JITTER", Right: true, Spare: 9}, {Title: "MOS", Right: true, Spare: 2},
}

// balancer draws the proxies' counts in at most h lines.
func (s Screen) balancer(standalone bool, w, h int) []string {
	if len(s.data.Proxies) == 0 || h < 3 {
		return nil
	}
	shown, more := s.data.Proxies, []string(nil)
	if len(shown) > h-1 {
		more = []string{draw.Dim.In(fmt.Sprintf("  and %d more, in the list of proxies", len(shown)-(h-2)))}
		shown = shown[:h-2]
	}
	t := draw.Table{Columns: balancerColumns, Sorted: -1}
	for _, p := range shown {
		var r row
		r.text(p.Worker, p.Node)
		r.counts(uint64(p.Connections), uint64(p.Queued), p.Redirected, p.Started, p.Answered, p.Refused, p.Resumed)
		r.quality(p.LossPercent, p.JitterMS, p.MOS)
		t.Rows = append(t.Rows, draw.Row{ID: p.Worker, Cells: r.Cells})
	}
	if standalone {
		at := slices.IndexFunc(t.Columns, func(c draw.Column) bool { return c.Title == "REDIRECTED" })
		t.Columns = slices.Concat(t.Columns[:at], t.Columns[at+1:])
		for i, r := range t.Rows {
			t.Rows[i].Cells = slices.Delete(r.Cells, at, at+1)
		}
	}
	return append(t.Lines(w), more...)
}

// items are the rows of a list.
func (s Screen) items(c *view.Context, of section) []view.Item {
	var items []view.Item
	switch of {
	case calls:
		for _, call := range s.data.Calls {
			if call.State != stateQueued {
				items = append(items, callRow(c, call))
			}
		}
	case queue:
		waiting := slices.DeleteFunc(slices.Clone(s.data.Calls), func(call api.WebCall) bool { return call.State != stateQueued })
		slices.SortStableFunc(waiting, func(a, b api.WebCall) int {
			return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Position, b.Position))
		})
		for _, call := range waiting {
			items = append(items, queueRow(call, c.Now))
		}
	case agents:
		for _, a := range s.data.Agents {
			items = append(items, agentRow(a))
		}
	case groups:
		for _, g := range s.data.groups {
			items = append(items, groupRow(g, s.data.AvailabilityOf(g.Name)))
		}
	case proxies:
		for _, p := range s.data.Proxies {
			items = append(items, proxyRow(p))
		}
	}
	return items
}

func callState(call api.WebCall) draw.Cell {
	switch {
	case call.Detached:
		return draw.Cell{Text: "✗ detached", Style: draw.Bad}
	case call.Hold:
		return draw.Text("○ on hold")
	case call.NoSoundFrom != "":
		return draw.Cell{Text: "✗ no audio", Style: draw.Bad}
	case call.State == "established":
		return draw.Cell{Text: "● talking", Style: draw.Good}
	case call.State == "waiting":
		return draw.Cell{Text: "○ ringing", Style: draw.Warn}
	}
	return draw.Text("○ " + call.State)
}

func callRow(c *view.Context, call api.WebCall) view.Item {
	r := row{ID: call.CallID}
	r.text(call.From, call.Group, view.ShortIdentity(call.Agent, c.Status.Domain))
	r.add(callState(call), 0)
	r.elapsed(c.Now.Sub(call.Started))
	r.text(call.Codec)
	r.quality(call.LossPercent, call.JitterMS, call.MOS)
	r.text(call.Worker, call.Subject)
	return view.Item(r)
}

func queueRow(call api.WebCall, now time.Time) view.Item {
	r := row{ID: call.CallID}
	r.text(call.Group)
	r.counts(uint64(call.Position))
	r.elapsed(now.Sub(call.Started))
	r.text(call.From, call.Worker, call.Subject)
	return view.Item(r)
}

func presence(a api.Agent) draw.Cell {
	styles := map[string]draw.Style{"open": draw.Good, "busy": draw.Warn, "closed": draw.Dim}
	return draw.Cell{Text: cmp.Or(a.Presence, "-"), Style: styles[a.Presence]}
}

func agentRow(a api.Agent) view.Item {
	r := row{ID: a.URI}
	r.text(a.URI)
	r.add(presence(a), 0)
	r.counts(uint64(a.Calls))
	r.text(strings.Join(a.Groups, ", "))
	return view.Item(r)
}

func availability(a api.GroupAvailability) draw.Cell {
	styles := map[string]draw.Style{api.GroupAvailable: draw.Good, api.GroupBusy: draw.Warn, api.GroupAway: draw.Bad, api.GroupClosed: draw.Dim}
	return draw.Cell{Text: cmp.Or(a.Availability, "-"), Style: styles[a.Availability]}
}

func groupRow(g api.AgentGroup, a api.GroupAvailability) view.Item {
	r := row{ID: g.Name}
	seconds := func(n int) { r.add(draw.Text(formatSeconds(n)), float64(n)) }
	r.text(g.Name)
	r.add(availability(a), 0)
	r.counts(uint64(len(g.Agents)))
	r.text(g.Strategy, yesNo(g.Presence), yesNo(g.Direct))
	r.counts(uint64(g.CallsPerAgent))
	seconds(g.RingSeconds)
	seconds(g.WrapUpSeconds)
	r.counts(uint64(g.MaxQueue))
	seconds(g.WaitSeconds)
	return view.Item(r)
}

func proxyRow(p api.WebProxy) view.Item {
	r := row{ID: p.Worker}
	r.text(p.Worker, p.Serving, p.Node)
	r.add(page(p), 0)
	r.add(registration(p), 0)
	r.counts(uint64(p.Connections), p.Redirected)
	return view.Item(r)
}

func page(p api.WebProxy) draw.Cell {
	if p.URL == "" {
		return draw.Cell{Text: "not listening", Style: draw.Bad}
	}
	return draw.Text(p.URL)
}

func registration(p api.WebProxy) draw.Cell {
	switch p.Registration {
	case "":
		return draw.Text("-")
	case "registered":
		return draw.Cell{Text: p.Registration, Style: draw.Good}
	}
	return draw.Cell{Text: p.Registration, Style: draw.Bad}
}

// row builds an item cell by cell, each with the number by which its column is sorted.
type row view.Item

func (r *row) add(cell draw.Cell, order float64) {
	r.Cells, r.Order = append(r.Cells, cell), append(r.Order, order)
}

func (r *row) text(texts ...string) {
	for _, text := range texts {
		r.add(draw.Text(cmp.Or(text, "-")), 0)
	}
}

func (r *row) counts(counts ...uint64) {
	for _, n := range counts {
		r.add(draw.Text(strconv.FormatUint(n, 10)), float64(n))
	}
}

// elapsed adds a time as minutes and seconds.
func (r *row) elapsed(d time.Duration) {
	s := max(0, int(d/time.Second)) // the node's clock may be ahead
	r.add(draw.Text(fmt.Sprintf("%d:%02d", s/60, s%60)), float64(s))
}

// quality adds loss, jitter and MOS; a MOS of 0 means that there is no audio.
func (r *row) quality(lossPercent, jitterMS, mos float64) {
	if mos == 0 {
		r.text("", "", "")
		return
	}
	r.add(draw.Text(fmt.Sprintf("%.1f %%", lossPercent)), lossPercent)
	r.add(draw.Text(fmt.Sprintf("%.0f ms", jitterMS)), jitterMS)
	r.add(draw.Cell{Text: fmt.Sprintf("%.1f", mos), Style: view.MOSStyle(mos)}, mos)
}
