package plans

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// labelWidth is that of the labels below the steps, with the space after them.
const labelWidth = 8

// page collects wrapped lines.
type page struct {
	width int
	lines []string
}

func (p *page) text(s draw.Style, text string) { p.hang("", s, text) }

// hang adds text that wraps beside a prefix.
func (p *page) hang(prefix string, s draw.Style, text string) {
	indent := draw.Width(prefix)
	for _, l := range draw.Paragraph(s, text, p.width-indent) {
		p.lines = append(p.lines, prefix+l)
		prefix = strings.Repeat(" ", indent)
	}
}

func (p *page) field(label string, s draw.Style, text string) {
	p.hang(draw.Dim.In(draw.Fit(label, labelWidth)), s, text)
}

// View draws the plan, its progress or its result.
func (d Dialog) View(c *view.Context, w, h int) []string {
	foot := d.foot(c, w)
	return draw.Crop(append(d.part(d.lines(c, w), h-len(foot)), foot...), w, h)
}

func (d Dialog) lines(c *view.Context, w int) []string {
	p := &page{width: w}
	if d.note != "" {
		p.text(draw.Warn, d.note)
	}
	switch {
	case d.phase == asking:
		p.text(draw.Dim, "Computing the plan ...")
	case d.err != nil:
		d.failed(p)
	case d.phase == over:
		d.done(c, p)
	case len(d.plan.Steps) == 0 && d.plan.Recovery != nil:
		p.field("Found", draw.Strong, d.plan.Recovery.Reason)
		drawNext(p, d.plan.Recovery)
	case len(d.plan.Steps) == 0 && d.plan.Removal == nil:
		p.text(draw.Normal, "Nothing to do: the cluster is already in that state.")
	default:
		steps := make([]step, len(d.plan.Steps))
		for i, s := range d.plan.Steps {
			now := d.steps[i+1]
			steps[i] = step{s, now.State, now.OutageMS, now.Error}
		}
		drawSteps(c, p, steps)
		d.effects(p)
		if r := d.plan.Recovery; r != nil { // last, where a small window shows it
			p.field("Plan", draw.Strong, r.Action+": "+r.Reason)
		}
	}
	return p.lines
}

// part is what there is room for: the end, where what matters stands, or what the
// operator went up to.
func (d Dialog) part(lines []string, room int) []string {
	over := len(lines) - room
	if over <= 0 || room <= 0 {
		return lines[:min(len(lines), max(0, room))]
	}
	up := min(d.up, over)
	out := slices.Clone(lines[over-up:][:room])
	if up > 0 {
		out[room-1] = draw.Dim.In(fmt.Sprintf("(%d lines below: down)", up+1))
	}
	if up < over {
		out[0] = draw.Dim.In(fmt.Sprintf("(%d lines above: up)", over-up+1))
	}
	return out
}

// scroll are the keys that go through a plan that is higher than the window.
func (d Dialog) scroll(c *view.Context) []view.Key {
	over := max(0, len(d.lines(c, c.Width))-(c.Height-len(d.foot(c, c.Width))))
	key := func(help string, up int, on ...string) view.Key {
		k := view.Key{On: on, Help: help, Do: func() (view.Screen, []view.Ask) { d.up = max(0, min(up, over)); return d, nil }}
		if over == 0 {
			k.Off = "the whole plan is shown"
		}
		return k
	}
	at := min(d.up, over)
	return []view.Key{key("up", at+1, "up", "k"), key("down", at-1, "down", "j"), key("top", over, "home", "pgup"), key("bottom", 0, "end", "pgdown")}
}

func (d Dialog) effects(p *page) {
	e := d.plan.Effects
	moved := plural(e.Users, "user") + ", " + plural(e.Calls, "call")
	safe := "nothing is lost"
	if len(e.Addresses) > 0 { // its connections end
		safe = "no registration or call state is lost"
	}
	switch {
	case e.Lost+e.Exposed > 0:
		p.field("Moves", draw.Normal, moved)
		p.field("Risk", draw.Bad, fmt.Sprintf("MAY LOSE %s; %s may have to register again", plural(e.Lost, "call"), plural(e.Exposed, "user")))
	case len(e.Data) > 0:
		p.field("Moves", draw.Normal, moved)
	case e.Users+e.Calls > 0:
		p.field("Moves", draw.Good, moved+"; "+safe)
	default:
		p.field("Moves", draw.Good, "no users or calls; "+safe)
	}
	for _, data := range e.Data {
		p.field("Risk", draw.Bad, "MAY LOSE "+data)
	}
	if e.Reconnect > 0 {
		p.field("Phones", draw.Normal, fmt.Sprintf("%d on TCP, TLS or WebSocket must reconnect", e.Reconnect))
	}
	if d.phase == running {
		return // the rest would cover the screen behind, which shows the change
	}
	if q := e.Quorum; q.Controllers > 0 {
		p.field("Quorum", draw.Normal, fmt.Sprintf("%d of %d controllers up afterwards, %d needed", q.Up, q.Controllers, q.Needed))
	}
	for _, w := range d.plan.Warnings {
		p.field("Note", draw.Warn, w)
	}
	drawWaits(p, d.plan.Removal)
}

func drawNext(p *page, r *api.Recovery) {
	if r != nil {
		for _, next := range r.Next {
			p.field("Next", draw.Normal, next)
		}
	}
}

func drawWaits(p *page, r *api.Removal) {
	if r != nil {
		for _, w := range r.Waiting {
			p.field("Waits", draw.Strong, w)
		}
	}
}

func (d Dialog) failed(p *page) {
	var e *api.Error
	refused := errors.As(d.err, &e) && e.Code != api.Unreachable && e.Code != api.Unavailable
	if e == nil {
		e = &api.Error{Message: d.err.Error()}
	}
	p.text(draw.Bad, e.Message)
	if !d.since.IsZero() && !refused {
		p.text(draw.Warn, "The outcome is unknown. A plan that has started keeps running in the cluster: check the workers and the events before you repeat it.")
	} else if e.WhatToDo != "" {
		p.text(draw.Normal, e.WhatToDo)
	}
	if d.request.Kind == api.Recover && d.since.IsZero() && !refused {
		p.field("Next", draw.Normal, "in a shell on the node's machine, run 'sudo bellwether recover'")
	}
}

func (d Dialog) done(c *view.Context, p *page) {
	steps := make([]step, len(d.result.Steps))
	for i, s := range d.result.Steps {
		steps[i] = step{api.PlanStep{Text: s.Text}, s.Result, s.OutageMS, s.Error}
		if planned := d.result.Plan.Steps; i < len(planned) {
			steps[i].Move = planned[i].Move
		}
	}
	drawSteps(c, p, steps)
	if h := d.result.Handover; h != nil {
		p.field("Kept", goodIf(h.Whole()), h.String())
		p.field("", draw.Dim, api.HandoverCounts)
	}
	if r := d.result.Reconnects; r != nil {
		p.field("Phones", goodIf(r.Back == r.Phones), r.String())
	}
	p.field("Result", goodIf(d.result.Result == api.Done), d.outcome())
	if d.result.Result == api.Done {
		drawNext(p, d.plan.Recovery)
	}
	if d.request.Kind == api.NodeFailover && d.result.Result == api.Done {
		p.field("Next", draw.Normal, d.request.Target+" stays a standby until you give it back")
	}
	if d.request.Kind == api.ClusterTakeover && d.result.Result == api.Done && d.plan.Basis["the leader"] == "" {
		p.field("Next", draw.Normal, "when "+d.request.Target+" is back, run 'sudo bellwether recover' on it")
	}
	if name := d.request.Target; d.request.Kind == api.NodeReplace && d.result.Result == api.Done {
		p.field("Next", draw.Normal, "join the new machine with a token from 'bellwether cluster token "+name+"', then resume "+name)
	}
	if d.waits() && d.result.Result == api.Done {
		drawWaits(p, d.result.Plan.Removal)
		p.field("Next", draw.Normal, "the leader then removes "+d.request.Target+"; on that node, d shows what remains and R cancels")
	}
	if d.result.Result == api.Unknown {
		p.field("Next", draw.Normal, "see Events (8), and plan again for what is left")
	}
}

func goodIf(ok bool) draw.Style {
	if ok {
		return draw.Good
	}
	return draw.Bad
}

// outcome is the result in a few words.
func (d Dialog) outcome() string {
	text := string(d.result.Result)
	if d.waits() && d.result.Result == api.Done {
		text = "begun"
	}
	if d.request.Kind == api.WorkerServeAlone && !d.request.Off && d.result.Result == api.Done {
		text = "only the groups that were active on " + d.request.Target + " are served"
	}
	if r := d.plan.Recovery; r != nil && r.Action == api.RecoverAlone && d.result.Result == api.Done {
		text = "only the groups that were active on this node are served"
	}
	if d.result.OutageMS > 0 {
		text += fmt.Sprintf(", longest outage %.1f ms", d.result.OutageMS)
	}
	return text
}

// foot are the last lines.
func (d Dialog) foot(c *view.Context, w int) []string {
	if d.phase == running {
		return []string{"", draw.Strong.In("Running for "+draw.Span(c.Now.Sub(d.since))) + "  " + draw.KeyCap.In("esc") + " closes the dialog; the plan keeps running"}
	}
	lines := []string{"", d.buttons(c).Line()}
	if d.Typing() {
		ask := "Type " + draw.Strong.In(draw.Clean(d.wanted())) + " to confirm: "
		if r := d.plan.Recovery; r != nil && r.Action == api.RecoverByKeeping {
			ask = strings.TrimSuffix(ask, "confirm: ") + "discard those changes: "
		} else if len(d.off()) > 1 {
			ask = strings.TrimSuffix(ask, ": ") + " that they are off: "
		} else if d.request.Kind == api.ClusterTakeover || len(d.off()) == 1 {
			ask = strings.TrimSuffix(ask, ": ") + " that it is off: "
		}
		if d.wrong != "" {
			ask = draw.Bad.In("This is not "+draw.Clean(d.wanted())) + ": "
		}
		lines = append(lines, ask+d.name.Draw(w-draw.Width(ask)))
	}
	return lines
}

func plural(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return fmt.Sprintf("%d %ss", n, what)
}
