package calls

import (
	"context"
	"strconv"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// Failed is the list of failed requests, or of refused ones (view.Screen).
type Failed struct {
	list    view.Window[api.Failure]
	preview preview
	refused bool
}

// NewFailed returns the list of the requests that the failure counter counts.
func NewFailed() Failed { return newFailed(false) }

func newFailed(refused bool) Failed {
	s := Failed{refused: refused, preview: newPreview(10 * time.Second), list: view.Window[api.Failure]{
		Columns: []draw.Column{
			{Title: "TIME"}, {Title: "METHOD", Spare: 1}, {Title: "FROM", Least: 8, Max: 30}, {Title: "TO", Least: 8, Max: 30},
			{Title: "STATUS"}, {Title: "CAUSE", Least: 20}, {Title: "CALL-ID", Spare: 2, Max: 40},
		},
		Item: failureRow, Forward: true, Every: 2 * time.Second,
		Load: func(ctx context.Context, c *api.Client, p view.Part) (view.Page[api.Failure], error) {
			page, err := c.Failures(ctx, api.FailureQuery{Refused: refused, Match: p.Match, After: p.After, Limit: p.Limit})
			return view.Page[api.Failure]{Rows: page.Failures, Next: page.Next, Note: silent(page.Silent, "requests")}, err
		},
		About: "answered 408 or 5xx, newest first", Empty: "No failed requests. Press f for refused ones.",
	}}
	if refused {
		s.list.About, s.list.Empty = "answered 380, 4xx or 6xx, not counted as failures", "No refused requests."
	}
	return s
}

func failureRow(c *view.Context, f api.Failure) view.Item {
	return view.Item{ID: f.ID, Cells: []draw.Cell{
		draw.Text(clock(c, f.At)), draw.Text(f.Method), draw.Text(who(c, f.From)), draw.Text(who(c, f.To)),
		{Text: strconv.Itoa(f.Status), Style: statusStyle(f.Status)}, draw.Text(f.Cause), draw.Text(f.CallID),
	}}
}

// statusStyle tells a failure from a refusal.
func statusStyle(status int) draw.Style {
	if status == 408 || status/100 == 5 {
		return draw.Bad
	}
	return draw.Warn
}

// Title names the list.
func (s Failed) Title() string {
	if s.refused {
		return "refused requests"
	}
	return "failed requests"
}

// Command shows the same.
func (s Failed) Command() string {
	if s.refused {
		return "bellwether call failures --refused" + s.list.Flags()
	}
	return "bellwether call failures" + s.list.Flags()
}

// Typing reports whether the search is being written.
func (s Failed) Typing() bool { return s.list.Typing() }

// Keys are those of the list and of the selected request.
func (s Failed) Keys(c *view.Context) []view.Key {
	f, ok := s.list.Chosen(c)
	off := ""
	if !ok {
		off = "no request is selected"
	}
	other := newFailed(!s.refused)
	other.list = other.list.Search(s.list.Filter())
	return append([]view.Key{
		{On: []string{"enter"}, Help: "ladder", Hint: true, Off: off, Role: api.Operator, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{view.Open{Screen: NewTrace(f.CallID)}}
		}},
		{On: []string{"f"}, Help: other.Title(), Hint: true, Do: func() (view.Screen, []view.Ask) {
			return other.Update(c, view.Opened{})
		}},
	}, s.listKeys(c)...)
}

// Update folds a message.
func (s Failed) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	var asks []view.Ask
	s.list, asks = s.list.Update(c, 0, c.Height, m)
	next, more := s.updateDetail(c, m)
	return next, append(asks, more...)
}

func (s Failed) listKeys(c *view.Context) []view.Key {
	keys := s.list.Keys(c, c.Height, func(l view.Window[api.Failure]) view.Screen { s.list = l; return s })
	return view.AfterKeys(keys, func(s Failed) (view.Screen, []view.Ask) { return s.updateDetail(c, nil) })
}

func (s Failed) updateDetail(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	row, _ := s.list.Chosen(c)
	var asks []view.Ask
	s.preview, asks = s.preview.update(c, m, row.CallID)
	return s, asks
}

// View draws the list.
func (s Failed) View(c *view.Context, w, h int) []string { return s.list.View(c, w, h) }
