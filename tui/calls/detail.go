package calls

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/ladder"
	"bellwether/tui/view"
)

// previewLimit bounds the messages of a detail's ladder, over all hops.
const previewLimit = 300

// preview is the ladder of the selected call.
type preview struct {
	selection view.Selection[flow]
}

// flow is a trace as a ladder.
type flow struct {
	ladder.Ladder
	silent int // nodes that did not answer
}

func newPreview(every time.Duration) preview {
	return preview{view.Selection[flow]{Every: every}}
}

// update folds a message, given the selected call ("": none).
func (p preview) update(c *view.Context, m view.Msg, callID string) (preview, []view.Ask) {
	if !c.Access.Role.Includes(api.Operator) {
		callID = ""
	}
	zone := c.Now.Location()
	p.selection.Load = func(ctx context.Context, c *api.Client, callID string, previous flow) (flow, error) {
		t, err := c.Trace(ctx, api.TraceQuery{CallID: callID, Limit: previewLimit})
		if len(t.Messages) == 0 { // what the nodes have forgotten stays
			return flow{previous.Ladder, t.Silent}, err
		}
		return flow{ladder.New(local(t, zone)).Whole(), t.Silent}, err
	}
	var asks []view.Ask
	p.selection, asks = p.selection.Update(c, m, callID)
	return p, asks
}

// minor are the properties that a low panel leaves out for the ladder.
var minor = []string{"Time", "Ended", "From", "To", "Source", "Nodes", "Call-ID"}

// draw fills a panel with properties, the ladder and, where room is left, the last
// message that wanted accepts.
func (p preview) draw(c *view.Context, all []view.Property, callID string, wanted func(ladder.Row) bool, w, h int) []string {
	const leastLadder, usualLadder, leastMessage = 5, 9, 6 // lines, with their headings
	lines := append(view.Properties(w, all...), "")
	if h-len(lines) < usualLadder {
		brief := view.Properties(w, slices.DeleteFunc(all, func(p view.Property) bool { return slices.Contains(minor, p.Label) })...)
		if h-len(brief) < leastLadder || !c.Access.Role.Includes(api.Operator) {
			return draw.Crop(lines, w, h)
		}
		lines = brief
	}
	lines = append(lines, view.Heading("Ladder", w))
	if !c.Access.Role.Includes(api.Operator) {
		return draw.Crop(append(lines, draw.Paragraph(draw.Dim, "SIP messages require the operator role.", w)...), w, h)
	}
	f, loaded := p.selection.Value(callID)
	lines = append(lines, p.selection.Status(c, callID, w)...)
	if f.silent > 0 {
		lines = append(lines, draw.Paragraph(draw.Warn, silent(f.silent, "messages"), w)...)
	}
	if loaded && len(f.Rows) == 0 {
		lines = append(lines, draw.Paragraph(draw.Dim, "No messages: the trace buffer keeps only the newest (trace.memory_mb).", w)...)
	}
	lines = append(lines, f.Compact(w, h-len(lines))...)
	for _, r := range slices.Backward(f.Rows) {
		if h-len(lines) >= leastMessage && r.What == ladder.Hop && wanted(r) {
			lines = append(lines, "", view.Heading(r.Text+", "+party(r.Message.From)+" → "+party(r.Message.To), w))
			lines = append(lines, ladder.Parse(r.Message.Raw).Lines(w)...)
			break
		}
	}
	return draw.Crop(lines, w, h)
}

func isInvite(r ladder.Row) bool { return r.Text == "INVITE" }

func parties(c *view.Context, from, to string) string { return who(c, from) + " → " + who(c, to) }

// path joins the workers that are named.
func path(ids ...string) string { return strings.Join(strings.Fields(way(ids...)), " → ") }

// nodesOf names the nodes of some workers, each once.
func nodesOf(c *view.Context, ids ...string) string {
	var nodes []string
	for _, id := range ids {
		if w, ok := c.Worker(id); ok && !slices.Contains(nodes, w.Node) {
			nodes = append(nodes, w.Node)
		}
	}
	return strings.Join(nodes, ", ")
}

// callID is a property of one line: a Call-ID is long and says little.
func callID(id string, w int) view.Property {
	const indent = len("Duration  ")
	return view.Property{Label: "Call-ID", Value: draw.Cell{Text: draw.Cut(draw.Clean(id), max(1, w-indent)), Style: draw.Dim}}
}

// Detail is the selected call (view.Detailer).
func (s Calls) Detail(c *view.Context, w, h int) (string, []string) {
	k, ok := s.list.Chosen(c)
	if !ok {
		return "", nil
	}
	state, duration := callState(c, k)
	if duration != "" {
		duration += ", since " + clock(c, k.Started)
	}
	workers := []string{k.POrig, k.SOrig, k.I, k.STerm, k.PTerm}
	properties := []view.Property{
		view.Property{Label: "State", Value: state}, view.Prop("Duration", duration),
		view.Prop("From", k.From), view.Prop("To", k.To), view.Prop("Answered", cmp.Or(k.AnsweredBy, k.Callee)), view.Prop("Audio", k.Audio.String()), view.Prop("Relay", k.RelayedBy),
		view.Prop("Path", path(workers...)), view.Prop("Nodes", nodesOf(c, workers...)), callID(k.CallID, w),
	}
	return parties(c, k.From, k.To), s.preview.draw(c, properties, k.CallID, isInvite, w, h)
}

// Detail is the selected call record (view.Detailer).
func (s ended) Detail(c *view.Context, w, h int) (string, []string) {
	r, ok := s.list.Chosen(c)
	if !ok {
		return "", nil
	}
	from, to := cmp.Or(r.Caller, r.From), cmp.Or(r.Callee, r.To)
	var kind, duration, end string
	if r.Emergency {
		kind = "emergency call"
	}
	if !r.Answer.IsZero() {
		duration = draw.CallTime(time.Duration(r.Duration*float64(time.Second))) + ", since " + clock(c, r.Answer)
	}
	if end = clock(c, r.End); r.EndedBy != "" {
		end += " by the " + r.EndedBy
	}
	audio := strings.Trim(r.Codec+", "+r.Audio().String(), ", ")
	properties := []view.Property{
		view.Property{Label: "Outcome", Value: outcome(r)}, view.Prop("Kind", kind), view.Prop("Duration", duration), view.Prop("Ended", end),
		view.Prop("Reason", r.Reason), view.Prop("From", from), view.Prop("To", to), view.Prop("Audio", audio),
		view.Prop("Trunk in", onTrunk(r.TrunkIn, r.TrunkInFrom, r.TrunkInTo)), view.Prop("Trunk out", onTrunk(r.TrunkOut, r.TrunkOutFrom, r.TrunkOutTo)),
		view.Prop("Workers", path(r.Workers...)), callID(r.CallID, w),
	}
	return parties(c, from, to), s.preview.draw(c, properties, r.CallID, isInvite, w, h)
}

// onTrunk names a trunk with the calling and called numbers that it saw.
func onTrunk(name, from, to string) string {
	if to == "" {
		return name
	}
	return name + ": " + from + " → " + to
}

// Detail is the selected request (view.Detailer).
func (s Failed) Detail(c *view.Context, w, h int) (string, []string) {
	f, ok := s.list.Chosen(c)
	if !ok {
		return "", nil
	}
	var workers []string
	for _, hop := range f.Hops {
		workers = append(workers, hop.Worker)
	}
	status := strconv.Itoa(f.Status) + " " + f.Reason
	if n := len(f.Hops); n > 0 && f.Hops[n-1].Status != f.Status {
		status += fmt.Sprintf(" (%d at %s)", f.Hops[n-1].Status, f.Hops[n-1].Worker)
	}
	properties := []view.Property{
		view.Property{Label: "Cause", Value: draw.Cell{Text: f.Cause, Style: draw.Strong}},
		view.Property{Label: "Response", Value: draw.Cell{Text: status, Style: statusStyle(f.Status)}},
		view.Prop("Time", clock(c, f.At)+", "+draw.Span(c.Now.Sub(f.At))+" ago"),
		view.Prop("From", f.From), view.Prop("To", f.To), view.Prop("Source", f.Source),
		view.Prop("Path", path(append(workers, f.Peer)...)), callID(f.CallID, w),
	}
	response := func(r ladder.Row) bool { return r.Status == f.Status }
	return f.Method + " " + parties(c, f.From, f.To), s.preview.draw(c, properties, f.CallID, response, w, h)
}
