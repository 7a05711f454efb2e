package webcalls

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

const missedPageSize = 200

var missedColumns = []draw.Column{
	{Title: "AGO", Right: true}, {Title: "FROM", Least: 10, Max: 20}, {Title: "NUMBER", Max: 18}, {Title: "GROUP", Spare: 2, Max: 16},
	{Title: "CAUSE", Spare: 1}, {Title: "MESSAGE", Least: 14},
}

// Missed is the screen of the missed calls and messages (view.Detailer).
type Missed struct {
	list    view.List
	page    view.Reader[api.MissedCallPage]
	all     bool
	cursors []string // of the pages up to this one, without the first
}

// NewMissed returns the screen, at the newest open calls.
func NewMissed() Missed { return Missed{list: view.List{Sort: -1, Columns: missedColumns}} }

// missedKey opens Missed from the screen of web calls.
func (s Screen) missedKey() view.Key {
	return view.Key{On: []string{"m"}, Help: "missed calls", Role: api.Operator, Do: func() (view.Screen, []view.Ask) {
		return s, []view.Ask{view.Open{Screen: NewMissed()}}
	}}
}

// missedNote is the number of open missed calls, with its key.
func (s Screen) missedNote() string {
	if s.data.MissedOpen == nil {
		return ""
	}
	return fmt.Sprint(*s.data.MissedOpen, " missed (m)")
}

// Title is the screen's name.
func (Missed) Title() string { return "missed calls" }

// Command is the command that shows the same.
func (s Missed) Command() string {
	if s.all {
		return "bellwether webcall missed list --all"
	}
	return "bellwether webcall missed list"
}

// Typing reports whether the filter is being written.
func (s Missed) Typing() bool { return s.list.Typing() }

// Legend explains the causes.
func (Missed) Legend() []view.Term {
	return []view.Term{
		{Title: api.MissedUnanswered, Means: "no agent was there, or none answered in time"},
		{Title: api.MissedBusy, Means: "the agents were busy, or the queue was full"},
		{Title: api.MissedAbandoned, Means: "the visitor gave up"},
		{Title: api.MissedClosed, Means: "outside the opening hours"},
		{Title: api.MissedVoicemail, Means: "the group's voicemail took the call"},
		{Title: api.MissedFailed, Means: "the SIP system or the proxy could not place the call"},
	}
}

func (s Missed) items(c *view.Context) (items []view.Item) {
	for _, m := range s.page.Value.Calls {
		r := row{ID: m.ID}
		age := max(0, c.Now.Sub(m.Time))
		r.add(draw.Text(draw.Span(age)), age.Seconds())
		if m.Done {
			m.Cause = "done"
		}
		r.text(m.Name, m.Number, m.Group, m.Cause, strings.Join(strings.Fields(m.Text), " "))
		if m.Done {
			for i := range r.Cells {
				r.Cells[i].Style = draw.Dim
			}
		}
		items = append(items, view.Item(r))
	}
	return items
}

func (s Missed) chosen(c *view.Context) (api.MissedCall, bool) {
	id := s.list.Chosen(s.items(c))
	return first(s.page.Value.Calls, func(m api.MissedCall) bool { return m.ID == id })
}

// Keys open and mark a call, and choose what is listed.
func (s Missed) Keys(c *view.Context) []view.Key {
	m, ok := s.chosen(c)
	next := s.page.Value.Next
	turn := func(all bool, cursors []string) func() (view.Screen, []view.Ask) {
		return func() (view.Screen, []view.Ask) {
			to := NewMissed()
			to.all, to.cursors = all, cursors
			return to.Update(c, view.Opened{})
		}
	}
	toggle := "show all"
	if s.all {
		toggle = "only open"
	}
	keys := []view.Key{
		{On: []string{"enter"}, Help: "read", Hint: true, Off: unless(ok, "no call is selected"),
			Do: func() (view.Screen, []view.Ask) { return s, []view.Ask{ShowMissed(m.ID)} }},
		markKey(s, m),
		banKey(s, m.ID, cmp.Or(m.Name, m.Number, m.ShortID())),
		{On: []string{"a"}, Help: toggle, Hint: true, Do: turn(!s.all, nil)},
		{On: []string{"right", "l"}, Help: "older", Hint: next != "", Off: unless(next != "", "there are no older ones"),
			Do: turn(s.all, append(slices.Clip(s.cursors), next))},
		{On: []string{"left", "h"}, Help: "newer", Hint: len(s.cursors) > 0, Off: unless(len(s.cursors) > 0, "there are no newer ones"),
			Do: turn(s.all, s.cursors[:max(0, len(s.cursors)-1)])},
	}
	return append(keys, s.list.Keys(s.items(c), c.Height-len(s.head(c.Width)), func(l view.List) view.Screen {
		next := s
		next.list = l
		return next
	})...)
}

func unless(ok bool, why string) string {
	if ok {
		return ""
	}
	return why
}

// Update polls the node, and passes the mouse and the filter's text to the list.
func (s Missed) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	q := api.MissedCallQuery{All: s.all, Limit: missedPageSize}
	if n := len(s.cursors); n > 0 {
		q.After = s.cursors[n-1]
	}
	m, said := afterMark(m)
	var asks []view.Ask
	s.page, asks = s.page.Poll(c, m, func(ctx context.Context, c *api.Client) (api.MissedCallPage, error) { return c.MissedCalls(ctx, q) })
	head := len(s.head(c.Width))
	s.list = s.list.Update(s.items(c), head, c.Height-head, m)
	return s, append(asks, said...)
}

// head is the lines above the list.
func (s Missed) head(w int) []string {
	page, lines := s.page.Value, s.page.State(w)
	if page.Silent > 0 {
		lines = append(lines, draw.Paragraph(draw.Warn, fmt.Sprint("Nodes that did not answer, whose calls may be missing: ", page.Silent), w)...)
	}
	text := fmt.Sprint(page.Open, " open")
	if page.Next != "" || len(s.cursors) > 0 {
		text += fmt.Sprint("; page ", len(s.cursors)+1)
	}
	if s.page.Read {
		lines = append(lines, draw.Strong.In(text))
	}
	return lines
}

// View draws the list.
func (s Missed) View(c *view.Context, w, h int) []string {
	lines := s.head(w)
	if items := s.items(c); len(items) > 0 || s.Typing() {
		lines = append(lines, s.list.View(items, w, h-len(lines))...)
	} else if s.page.Read {
		lines = append(lines, draw.Paragraph(draw.Dim, "Web calls that no agent answers appear here, with the messages that visitors leave.", w)...)
	}
	return draw.Crop(lines, w, h)
}

// Detail describes the selected call.
func (s Missed) Detail(c *view.Context, w, h int) (title string, lines []string) {
	m, ok := s.chosen(c)
	if !ok {
		return "", nil
	}
	return cmp.Or(m.Name, "visitor"), draw.Crop(missedLines(c, m, w), w, h)
}
