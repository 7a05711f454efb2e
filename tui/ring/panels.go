package ring

import (
	"errors"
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
	top                 int // lines above the panels
	left, right         int // widths
	circle, events      int // heights at the left
	table, detail, arcs int // heights at the right
	cuts                int
}

// above are the lines over the panels. At a PN this page is the overview.
func (s Screen) above(c *view.Context, w, h int) []string {
	if !c.NoCluster {
		return s.ring.State(w)
	}
	return append(s.ring.State(w), view.FirstStepsPanel(c.Status, 0, w, h)...)
}

func (s Screen) layout(c *view.Context, w, h int) (l layout) {
	const frame, minTable, minArcs = 2, 4, 4
	l.top = len(s.above(c, w, h))
	h -= l.top
	l.left, l.circle = circleSize(w, h)
	l.right, l.events = w-l.left, h-l.circle
	l.detail = frame + 4
	if slices.ContainsFunc(s.ring.Value.PNs, func(p api.PN) bool { return p.Storage != nil }) {
		l.detail++
	}
	if slices.ContainsFunc(s.ring.Value.PNs, func(p api.PN) bool { return describeSite(p) != "" }) {
		l.detail++
	}
	if s.user != "" {
		l.detail = frame + max(4, len(s.lookupLines(l.right-frame-1)))
	}
	l.detail = max(0, min(l.detail, h-max(minTable, h/3)))
	l.table = min(h-l.detail, frame+1+len(s.ring.Value.PNs))
	if filter, _ := s.list.Filter(); filter != "" || s.list.Typing() {
		l.table = min(h-l.detail, l.table+1)
	}
	if lines := len(s.ring.Value.cutLines(l.right - frame - 1)); lines > 0 && h-l.detail > 2*minTable {
		l.cuts = min(frame+lines, max(h-l.detail-l.table, (h-l.detail)/3, frame+1))
		l.table = min(l.table, h-l.detail-l.cuts)
	}
	if l.arcs = h - l.table - l.detail - l.cuts; l.arcs < minArcs {
		l.table, l.arcs = l.table+l.arcs, 0
	}
	return l
}

// View draws the circle and the events at the left, and the PNs at the right.
func (s Screen) View(c *view.Context, w, h int) []string {
	if !s.ring.Read {
		return draw.Panel("Ring", "", draw.Indent(s.unread(max(1, min(w-4, 80)))), w, h)
	}
	lines := s.above(c, w, h)
	m, l := s.ring.Value, s.layout(c, w, h)
	pn, _ := s.chosen()
	var left []string
	if l.left > 0 {
		var picture []string
		if s.found() {
			picture = newCircle(m, s.lookup.Value.Owner, c.Plain, l.left-2, l.circle-2).lookup(s.lookup.Value)
		} else {
			picture = newCircle(m, pn.Address, c.Plain, l.left-2, l.circle-2).overview(pn.Address)
		}
		left = append(draw.Panel(m.Domain, "", picture, l.left, l.circle), draw.Panel("Events", "", draw.Indent(s.eventLines(l.left-3)), l.left, l.events)...)
	}
	t, health := m.totals(), m.health()
	if s.ring.Err != nil {
		health = draw.Bad.In("✗ no answer")
	}
	list, meter := s.table(), min(l.right-tableWidth(m), 60)
	if meter >= 8 {
		list.Columns = append(list.Columns, draw.Column{Spare: 9})
	}
	right := slices.Concat(
		draw.Panel(fmt.Sprintf("PNs: %d of %d up", t.up, len(m.PNs)), health, draw.Indent(list.View(s.items(meter), l.right-4, l.table-2)), l.right, l.table),
		m.cutsPanel(l.right, l.cuts),
		s.detail(pn, l.right, l.detail),
		s.arcsPanel(pn, l.right, l.arcs))
	return draw.Crop(append(lines, draw.Beside(left, right, l.left)...), w, h)
}

// absent reports whether the cluster has no ring.
func (s Screen) absent() bool {
	var e *api.Error
	return !s.ring.Read && errors.As(s.ring.Err, &e) && e.Code == api.NotFound
}

// unread says why there is no ring to draw.
func (s Screen) unread(w int) []string {
	if !s.absent() {
		return s.ring.State(w)
	}
	return slices.Concat(
		draw.Paragraph(draw.Strong, "This cluster has no ring.", w), []string{""},
		draw.Paragraph(draw.Normal, "A ring is a peer-to-peer SIP network. Its nodes, the PNs, share the users and their registrations, and connect calls without a central server.", w), []string{""},
		draw.Paragraph(draw.Normal, "To get one, add a pn worker to workers in a node's configuration; see docs/reference/ring.md.", w))
}

func (s Screen) found() bool { return s.user != "" && s.lookup.Read }

func (s Screen) table() view.List {
	s.list.Columns = []draw.Column{
		{Title: "PN"}, {Title: "STATE"}, {Title: "TIER", Spare: 3}, {Title: "USERS", Right: true},
		{Title: "REPLICAS", Right: true, Spare: 2}, {Title: "CDRS", Right: true, Spare: 4}, {Title: "SHARE", Right: true, Spare: 1},
	}
	return s.list
}

// tableWidth is the width of the table's panel without the meters.
func tableWidth(m model) (w int) {
	const others = 65
	for _, p := range m.PNs {
		w = max(w, len(m.names.Of(p.Address)))
	}
	return w + others
}

// items are the rows of the table, with meters of some columns.
func (s Screen) items(meter int) (items []view.Item) {
	m, largest := s.ring.Value, 0.0
	for _, p := range m.PNs {
		largest = max(largest, p.Share)
	}
	for _, p := range m.tree {
		name, state := m.name(p.Address), view.StateCell(api.StateUp)
		switch {
		case !p.Up:
			state = view.StateCell(api.StateDown)
		case m.isAttached(p):
			name = "└ " + name
		case !isSuper(p):
			state = draw.Cell{Text: "▲ detached", Style: draw.Warn}
		}
		cells := []draw.Cell{{Text: name, Style: m.style(p.Address)}, state, draw.Text(p.Tier), {}, {}, {}, {}, {}}
		if p.Up {
			cells[5] = draw.Cell{Text: strconv.Itoa(p.CallRecords), Style: draw.Dim}
		}
		if p.CallRecords > 0 {
			cells[5].Style = draw.Warn
		}
		if isSuper(p) {
			cells[3].Text, cells[4].Text, cells[6].Text = strconv.Itoa(p.Users), strconv.Itoa(p.Replicas), percent(p.Share)
		}
		if p.Share > 0 {
			cells[7] = draw.Cell{Text: draw.Meter(p.Share/largest, meter), Style: m.style(p.Address)}
		}
		items = append(items, view.Item{ID: p.Address, Cells: cells, Order: []float64{0, 0, 0, float64(p.Users), float64(p.Replicas), float64(p.CallRecords), p.Share}})
	}
	return items
}

func (s Screen) eventLines(w int) (lines []string) {
	for _, e := range s.events {
		lines = append(lines, e.lines(w)...)
	}
	return append(lines, clock(s.since, w)+draw.Dim.In(" screen opened"))
}

// detail is the panel of the prompt, of the lookup or of the selected PN.
func (s Screen) detail(p api.PN, w, h int) []string {
	m := s.ring.Value
	var title, note string
	var lines []string
	switch {
	case s.prompt != "":
		title, lines = "Lookup", []string{field("User", s.input.Draw(w-12)), draw.Dim.In("such as 1001, or a SIP URI")}
		if s.prompt == mailbox {
			title = "Mailbox"
		}
	case s.user != "":
		title, lines = "Lookup of "+s.user, s.lookupLines(w-3)
	case p.Address == "":
		title = "No PN is selected"
	default:
		title, lines = m.name(p.Address), m.describe(p, w-3)
		if p.Name != "" {
			title += ", " + p.Address
		}
		if p.Address == m.Self {
			note = draw.Dim.In("this PN")
		}
	}
	return draw.Panel(title, note, draw.Indent(lines), w, h)
}

func field(label, value string) string { return draw.Dim.In(draw.Fit(label, 8)) + value }

func (m model) describe(p api.PN, w int) []string {
	if !p.Up {
		return append(draw.Paragraph(draw.Warn, "This PN is down. Start it, or remove it:", w), draw.Paragraph(draw.Normal, "bellwether pn remove "+m.names.Of(p.Address), w)...)
	}
	tier, keeps := "ordinary node without a super node", "no users"
	switch ordinary := len(m.attachedTo(p.Address)); {
	case isSuper(p):
		tier, keeps = "super node", count(p.Users, "user")+", "+count(p.Replicas, "replica")
		if ordinary > 0 {
			tier += " with " + count(ordinary, "ordinary node")
		}
	case m.isAttached(p):
		tier = "ordinary node of " + m.styledName(p.AttachedTo)
	}
	sip, records := p.SIP.String(), "none queued"
	if p.TLS {
		sip += ", and TLS"
	}
	if p.Cluster {
		sip += ", in a cluster"
	}
	if p.CallRecords > 0 {
		records = draw.Warn.In(fmt.Sprint(p.CallRecords, " queued for the cluster"))
	}
	lines := []string{field("Tier", tier), field("SIP", draw.Clean(sip)), field("Stores", keeps), field("CDRs", records)}
	if site := describeSite(p); site != "" {
		lines = slices.Insert(lines, 0, field("Site", draw.Clean(site)))
	}
	if p.Traffic > 0 {
		lines = append(lines, field("Traffic", p.TrafficText()))
	}
	if p.Storage != nil {
		lines = append(lines, field("Audio", audio(*p.Storage)))
	}
	return lines
}

func audio(u api.VoicemailStorage) string {
	use := fmt.Sprintf("%d of %d MB", (u.Bytes+1<<20-1)>>20, (u.Limit+1<<20-1)>>20)
	switch {
	case u.Lost+u.Missing > 0:
		return draw.Warn.In(count(u.Lost+u.Missing, "file") + " missing, " + use)
	case u.Full():
		return draw.Warn.In("full, " + use)
	case u.NearlyFull():
		return draw.Warn.In("nearly full, " + use)
	}
	return use
}

func (s Screen) lookupLines(w int) []string {
	lines := s.lookup.State(w)
	if !s.lookup.Read {
		return lines
	}
	m, u := s.ring.Value, s.lookup.Value
	var hops []string
	for _, pn := range route(m.Self, u) {
		hops = append(hops, m.style(pn).In(m.letter(pn)))
	}
	lines = append(lines,
		field("Key", fmt.Sprintf("◆ %s  %s", strings.TrimSpace(percent(u.Position)), draw.Clean(u.AOR))),
		field("Owner", m.styledName(u.Owner)),
		field("Route", strings.Join(hops, " → ")+draw.Dim.In("  "+count(len(hops)-1, "hop"))))
	switch {
	case !u.Subscriber:
		return append(lines, draw.Warn.In("The user is not a subscriber."))
	case len(u.Contacts) == 0:
		return append(lines, draw.Warn.In("No phone is registered."))
	}
	for _, k := range u.Contacts {
		lines = append(lines, field("Phone", draw.Clean(k.URI)))
		where := fmt.Sprintf("at %s by %s, %d s,", m.style(k.PN).In(m.letter(k.PN)), draw.Clean(k.Transport), k.Expires)
		from := "from " + draw.Clean(k.Source.String())
		if line := field("", where+" "+from); draw.Width(line) <= w {
			lines = append(lines, line)
		} else {
			lines = append(lines, field("", where), field("", from))
		}
	}
	return lines
}

// arcsPanel draws the circle unrolled, in a lane for each super node that there is room for.
func (s Screen) arcsPanel(chosen api.PN, w, h int) []string {
	const label = 3
	m := s.ring.Value
	supers := filter(m.PNs, isSuper)
	room, columns := h-2, w-2-label-1
	if room < 1 || columns < 1 || len(supers) == 0 {
		return draw.Panel("Arcs", "", nil, w, h)
	}
	note := count(len(m.arcs), "arc")
	if len(supers) > room {
		last := slices.IndexFunc(supers, func(p api.PN) bool { return p.Address == chosen.Address })
		note, supers = fmt.Sprintf("%d of %d PNs", room, len(supers)), supers[max(0, last+1-room):][:room]
	}
	height, owned := max(1, (room-1)/len(supers)), m.arcs.sectors(columns)
	lines := make([]string, max(0, room-height*len(supers)-1))
	for _, p := range supers {
		for i, bars := range draw.Graph(owned[p.Address], height) {
			name := ""
			if i == height-1 {
				name = " " + m.letter(p.Address)
			}
			lines = append(lines, m.style(p.Address).In(draw.Fit(name, label)+bars))
		}
	}
	lines = append(lines, strings.Repeat(" ", label)+s.axis(columns)) // left out where the lanes fill the room
	return draw.Panel("Arcs", draw.Dim.In(note), lines, w, h)
}

// axis marks the quarters of the circle, and the key of a lookup.
func (s Screen) axis(w int) string {
	c := draw.NewCanvas(w, 1, true)
	for quarter := 1; quarter < 4; quarter++ {
		c.Text(draw.Point{X: float64(w * quarter / 2)}, fmt.Sprint(25*quarter, " %"), draw.Dim)
	}
	if s.found() {
		c.Text(draw.Point{X: 2 * float64(w) * s.lookup.Value.Position}, "◆", draw.Strong)
	}
	return c.Lines()[0]
}
