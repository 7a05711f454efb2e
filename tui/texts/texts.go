// Package texts is the screen of the SMS centre: its short messages, and dialogs that send and cancel one.
//
// It shows no text of a message, since the node tells none.
//
// Invariant: it holds one page of the list. Failure mode: while the node does not answer, the
// last page stays, marked as stale.
package texts

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

const pageSize = 200

var columns = []draw.Column{
	{Title: "ID", Right: true, Spare: 2}, {Title: "AGO", Right: true}, {Title: "FROM", Least: 8, Max: 24}, {Title: "TO", Least: 8, Max: 24},
	{Title: "KIND", Spare: 1}, {Title: "STATE", Least: 9},
}

// Party is the name or the number in a URI.
func Party(uri string) string {
	user := uri[strings.Index(uri, ":")+1:]
	if end := strings.IndexAny(user, "@;"); end >= 0 {
		user = user[:end]
	}
	if name, err := url.PathUnescape(user); err == nil {
		return name
	}
	return user
}

// State is that of a short message, with its reason.
func State(m api.SMS) string {
	if m.Reason == "" {
		return m.State
	}
	return m.State + ": " + m.Reason
}

// Screen is the list of short messages (view.Screen).
type Screen struct {
	list    view.List
	page    view.Reader[api.SMSPage]
	user    string
	waiting bool
	cursors []string // of the pages up to this one, without the first
}

// New returns the screen with the newest messages of a user, or for "" of all.
func New(user string) Screen { return Screen{list: view.List{Sort: -1, Columns: columns}, user: user} }

// Title is the screen's name.
func (s Screen) Title() string { return strings.TrimSpace("SMS " + s.user) }

// Command is the command that shows the same.
func (s Screen) Command() string {
	command := "bellwether sms list"
	if s.user != "" {
		command += " --user " + s.user
	}
	if s.waiting {
		command += " --waiting"
	}
	return command
}

// Typing reports whether the filter is being written.
func (s Screen) Typing() bool { return s.list.Typing() }

// Legend explains the states.
func (Screen) Legend() []view.Term {
	return []view.Term{
		{Title: api.SMSWaiting, Means: "no phone has acknowledged it yet"},
		{Title: "expired", Means: "its validity ended first"},
		{Title: "rejected", Means: "the phone refused it three times"},
		{Title: "cancelled", Means: "an operator cancelled it"},
		{Title: "removed", Means: "its recipient was removed"},
	}
}

func (s Screen) items(c *view.Context) (items []view.Item) {
	for _, m := range s.page.Value.Messages {
		id, age, state := fmt.Sprint(m.ID), max(0, c.Now.Sub(m.Time)), draw.Text(State(m))
		switch m.State {
		case "delivered":
			state.Style = draw.Good
		case api.SMSWaiting:
			state.Style = draw.Warn
		default:
			state.Style = draw.Bad
		}
		items = append(items, view.Item{ID: id, Order: []float64{float64(m.ID), age.Seconds()}, Cells: []draw.Cell{
			draw.Text(id), draw.Text(draw.Span(age)), draw.Text(Party(m.From)), draw.Text(Party(m.To)), draw.Text(m.Kind()), state,
		}})
	}
	return items
}

// Keys send or cancel a text, and choose what is listed.
func (s Screen) Keys(c *view.Context) []view.Key {
	turn := func(waiting bool, cursors []string) func() (view.Screen, []view.Ask) {
		return func() (view.Screen, []view.Ask) {
			to := New(s.user)
			to.waiting, to.cursors = waiting, cursors
			return to.Update(c, view.Opened{})
		}
	}
	toggle := "only waiting"
	if s.waiting {
		toggle = "show all"
	}
	keys := []view.Key{
		{On: []string{"a"}, Help: "send", Hint: true, Role: api.Operator, Do: func() (view.Screen, []view.Ask) { return s, []view.Ask{sendDialog()} }},
		s.cancelKey(c),
		{On: []string{"f"}, Help: toggle, Hint: true, Do: turn(!s.waiting, nil)},
	}
	if next := s.page.Value.Next; next != "" {
		keys = append(keys, view.Key{On: []string{"right", "l"}, Help: "older", Hint: true, Do: turn(s.waiting, append(slices.Clip(s.cursors), next))})
	}
	if n := len(s.cursors); n > 0 {
		keys = append(keys, view.Key{On: []string{"left", "h"}, Help: "newer", Hint: true, Do: turn(s.waiting, s.cursors[:n-1])})
	}
	return append(keys, s.list.Keys(s.items(c), c.Height-len(s.head(c.Width)), func(l view.List) view.Screen {
		next := s
		next.list = l
		return next
	})...)
}

// Update polls the node, and passes the mouse and the filter's text to the list.
func (s Screen) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	q := api.SMSQuery{User: s.user, Waiting: s.waiting, Limit: pageSize}
	if n := len(s.cursors); n > 0 {
		q.After = s.cursors[n-1]
	}
	var asks []view.Ask
	s.page, asks = s.page.Poll(c, m, func(ctx context.Context, c *api.Client) (api.SMSPage, error) { return c.ListSMS(ctx, q) })
	head := len(s.head(c.Width))
	s.list = s.list.Update(s.items(c), head, c.Height-head, m)
	return s, asks
}

// head is the lines above the list.
func (s Screen) head(w int) []string {
	lines, text := s.page.State(w), fmt.Sprint(s.page.Value.Waiting, " waiting")
	if s.page.Value.Next != "" || len(s.cursors) > 0 {
		text += fmt.Sprint("; page ", len(s.cursors)+1)
	}
	if s.page.Read {
		lines = append(lines, draw.Strong.In(text))
	}
	return lines
}

// View draws the list.
func (s Screen) View(c *view.Context, w, h int) []string {
	lines := s.head(w)
	if items := s.items(c); len(items) > 0 || s.Typing() {
		lines = append(lines, s.list.View(items, w, h-len(lines))...)
	} else if s.page.Read {
		lines = append(lines, draw.Paragraph(draw.Dim, "Short messages appear here, without their text.", w)...)
	}
	return draw.Crop(lines, w, h)
}
