package webcalls

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// layout is the room of each panel, with its frame.
type layout struct {
	above            []string // the notices and the balancer's panel
	listW, listH     int
	detailW, detailH int
}

// rows is the height of the list, inside its frame and below the names of the lists.
func (l layout) rows() int { return l.listH - 3 }

func (s Screen) layout(c *view.Context, w, h int) layout {
	const beside, below = 110, 7 // the width from which the detail is beside the list, and its height otherwise
	l := layout{above: draw.Crop(draw.Indent(s.notices(c, w-1)), w, h/4), listW: w}
	title, standalone := "Load balancer", view.Standalone(c.Status)
	if standalone && !s.at.IsZero() { // there this page is the overview
		l.above = append(l.above, view.FirstStepsPanel(c.Status, len(s.data.groups), w, h)...)
	}
	if standalone {
		title = "This machine"
	}
	if table := s.balancer(standalone, w-4, max(h/3-2, min(3, h/4))); len(table) > 0 {
		l.above = append(l.above, draw.Panel(title, "", draw.Indent(table), w, len(table)+2)...)
	}
	l.listH = h - len(l.above)
	switch {
	case len(s.items(c, s.section)) == 0:
	case w >= beside:
		l.detailW, l.detailH = w*38/100, l.listH
		l.listW -= l.detailW
	case l.listH >= 2*below:
		l.detailW, l.detailH = w, below
		l.listH -= below
	}
	return l
}

// View draws the balancer's counts, the current list and the detail of its selected row.
func (s Screen) View(c *view.Context, w, h int) []string {
	l, items := s.layout(c, w, h), s.items(c, s.section)
	bar := " "
	for i, label := range s.labels(l.listW - 3) {
		if section(i) == s.section {
			label = draw.Title.In(label)
		}
		bar += label
	}
	lines := []string{bar}
	switch {
	case s.at.IsZero():
	case len(items) == 0 && !s.Typing():
		lines = append(lines, draw.Beside(nil, draw.Paragraph(draw.Dim, s.emptyText(c), l.listW-6), 2)...)
	default:
		lines = append(lines, draw.Indent(s.lists[s.section].View(items, l.listW-4, l.rows()))...)
	}
	list := draw.Panel("Web calls", s.missedNote(), lines, l.listW, l.listH)
	title, left, right := s.detail(c, s.lists[s.section].Chosen(items))
	text := view.PropertyColumns(l.detailW-4, left, right)
	if title == "" {
		title, text = "No selection", draw.Paragraph(draw.Dim, "Press ↑ or ↓ to select a row.", l.detailW-4)
	}
	detail := draw.Panel(title, "", draw.Indent(text), l.detailW, l.detailH)
	if l.listW < w {
		list, detail = draw.Beside(list, detail, l.listW), nil
	}
	return draw.Crop(slices.Concat(l.above, list, detail), w, h)
}

func first[T any](all []T, match func(T) bool) (found T, ok bool) {
	if i := slices.IndexFunc(all, match); i >= 0 {
		return all[i], true
	}
	return found, false
}

func (s Screen) call(id string) (api.WebCall, bool) {
	return first(s.data.Calls, func(call api.WebCall) bool { return call.CallID == id })
}

// summary describes a call in one line.
func (s Screen) summary(id string) string {
	call, _ := s.call(id)
	text := call.From + " → " + cmp.Or(call.Agent, call.Group) + " via " + call.Worker
	if call.Subject != "" {
		text += ": " + call.Subject
	}
	return text
}

// detail describes a row of the current list, in two groups.
func (s Screen) detail(c *view.Context, id string) (title string, left, right []view.Property) {
	switch s.section {
	case calls, queue:
		if call, ok := s.call(id); ok {
			left, right = describeCall(c, call)
			return cmp.Or(call.From, "call"), left, right
		}
	case agents:
		if a, ok := first(s.data.Agents, func(a api.Agent) bool { return a.URI == id }); ok {
			left, right = s.describeAgent(a)
			return id, left, right
		}
	case groups:
		if g, ok := s.group(id); ok {
			left, right = describeGroup(g, s.data.AvailabilityOf(id))
			return id, left, right
		}
	case proxies:
		if p, ok := first(s.data.Proxies, func(p api.WebProxy) bool { return p.Worker == id }); ok {
			left, right = describeProxy(p)
			return id, append(left, describeWebhook(p.Webhook)...), right
		}
	}
	return "", nil, nil
}

func describeCall(c *view.Context, call api.WebCall) (left, right []view.Property) {
	state := callState(call)
	if call.State == stateQueued {
		state.Text += fmt.Sprint(", position ", call.Position)
	}
	return []view.Property{
		{Label: "State", Value: state}, view.Prop("Agent", call.Agent), view.Prop("Group", call.Group), view.Prop("Subject", call.Subject),
		view.Prop("Started", draw.Span(c.Now.Sub(call.Started))+" ago"),
	}, slices.Concat(
		audio(call.LossPercent, call.JitterMS, call.MOS), audioFault(call),
		[]view.Property{view.Prop("Codec", call.Codec), view.Prop("Proxy", call.Worker), view.Prop("Call-ID", call.CallID)})
}

func audio(lossPercent, jitterMS, mos float64) []view.Property {
	const bestMOS = 4.5
	if mos == 0 {
		return nil
	}
	return []view.Property{
		{Label: "MOS", Value: draw.Cell{Text: fmt.Sprintf("%s %.1f", draw.Meter((mos-1)/(bestMOS-1), 14), mos), Style: view.MOSStyle(mos)}},
		view.Prop("Audio", fmt.Sprintf("%.1f %% loss, %.0f ms jitter", lossPercent, jitterMS)),
	}
}

// audioFault takes the place of the figures.
func audioFault(call api.WebCall) []view.Property {
	fault, _, _ := strings.Cut(call.AudioFault(), ";")
	if fault == "" {
		return nil
	}
	return []view.Property{{Label: "Audio", Value: draw.Cell{Text: fault, Style: draw.Bad}}, view.Prop("Dropped", call.DroppedFrom)}
}

func (s Screen) describeAgent(a api.Agent) (left, right []view.Property) {
	for _, call := range s.data.Calls {
		if call.Agent == a.URI {
			right = append(right, view.Prop("Call", call.From+"  "+callState(call).Text))
		}
	}
	return []view.Property{{Label: "Presence", Value: presence(a)}, view.Prop("Groups", strings.Join(a.Groups, ", ")), view.Prop("Calls", strconv.Itoa(a.Calls))}, right
}

func describeGroup(g api.AgentGroup, a api.GroupAvailability) (left, right []view.Property) {
	now := availability(a)
	if detail := a.Detail(); detail != "" {
		now.Text += ", " + detail
	}
	left = []view.Property{{Label: "Now", Value: now}, view.Prop("Strategy", g.Strategy), view.Prop("Agents", strings.Join(g.Agents, " "))}
	for _, field := range [][2]string{{"Hours", g.Hours}, {"Closed", g.ClosedDays}, {"Zone", g.Timezone}, {"Voicemail", g.Voicemail}} {
		if field[1] != "" {
			left = append(left, view.Prop(field[0], field[1]))
		}
	}
	return left, []view.Property{
		view.Prop("Presence", yesNo(g.Presence)), view.Prop("Direct calls", yesNo(g.Direct)), view.Prop("Calls/agent", strconv.Itoa(g.CallsPerAgent)),
		view.Prop("Ring", formatSeconds(g.RingSeconds)+", wrap-up "+formatSeconds(g.WrapUpSeconds)),
		view.Prop("Max queue", fmt.Sprintf("%d calls, %s", g.MaxQueue, formatSeconds(g.WaitSeconds))),
	}
}

func describeWebhook(w api.WebhookStatus) []view.Property {
	if w.Host == "" {
		return nil
	}
	state := draw.Text(fmt.Sprintf("%d pending, %s", w.Pending, w.State()))
	if w.Dropped > 0 {
		state.Text = fmt.Sprintf("%d dropped, %s", w.Dropped, state.Text)
	}
	if w.Late() || w.Dropped > 0 {
		state.Style = draw.Warn
	}
	return []view.Property{{Label: "Webhook", Value: state}}
}

func describeProxy(p api.WebProxy) (left, right []view.Property) {
	return []view.Property{{Label: "SIP", Value: registration(p)}, {Label: "Page", Value: page(p)}, view.Prop("Active", p.Serving), view.Prop("Node", p.Node)},
		append([]view.Property{
			view.Prop("Calls", fmt.Sprintf("%d, %d of them queued", p.Connections, p.Queued)),
			view.Prop("Totals", fmt.Sprintf("%d started, %d answered, %d refused, %d resumed", p.Started, p.Answered, p.Refused, p.Resumed)),
		}, audio(p.LossPercent, p.JitterMS, p.MOS)...)
}
