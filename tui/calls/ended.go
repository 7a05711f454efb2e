package calls

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// ended is the list of the calls that have ended, the newest first.
type ended struct {
	list    view.Window[api.CallRecord]
	preview preview
}

func newEnded() ended {
	return ended{preview: newPreview(10 * time.Second), list: view.Window[api.CallRecord]{
		Columns: []draw.Column{
			{Title: "ENDED"}, {Title: "FROM", Least: nameWidth, Max: 30}, {Title: "TO", Least: nameWidth, Max: 30}, {Title: "DURATION", Right: true, Spare: 2}, {Title: "OUTCOME", Spare: 1}, {Title: "ENDED BY", Spare: 3},
			{Title: "REASON", Spare: 4, Max: 40}, {Title: "WORKERS", Spare: 5, Max: 30}, {Title: "CALL-ID", Spare: 6, Max: 40},
		},
		Item: record, Load: records, Forward: true, About: "newest first; filter by full identity or Call-ID", Empty: "No call records.",
	}}
}

// record is the row of a call that has ended.
func record(c *view.Context, r api.CallRecord) view.Item {
	talked := ""
	if !r.Answer.IsZero() {
		talked = span(time.Duration(r.Duration * float64(time.Second)))
	}
	return view.Item{ID: r.ID, Cells: append([]draw.Cell{
		draw.Text(clock(c, r.End)), draw.Text(who(c, cmp.Or(r.Caller, r.From))), draw.Text(who(c, cmp.Or(r.Callee, r.To))), draw.Text(talked), outcome(r), draw.Text(r.EndedBy), draw.Text(r.Reason),
		draw.Text(way(r.Workers...)), draw.Text(r.CallID),
	}, audioCells(r.Audio())...)}
}

func outcome(r api.CallRecord) draw.Cell {
	switch r.Outcome {
	case "answered":
		return draw.Cell{Text: r.Outcome, Style: draw.Good}
	case "refused", "expired":
		return draw.Cell{Text: fmt.Sprintf("%s %d", r.Outcome, r.Status), Style: statusStyle(r.Status)}
	}
	return draw.Text(r.Outcome)
}

func (ended) Title() string { return "ended calls" }

func (ended) Command() string { return "bellwether cdr list" }

func (s ended) Typing() bool { return s.list.Typing() }

func (s ended) Keys(c *view.Context) []view.Key {
	r, ok := s.list.Chosen(c)
	off := ""
	if !ok {
		off = "no call is selected"
	}
	return append([]view.Key{{On: []string{"enter"}, Help: "ladder", Hint: true, Off: off, Do: func() (view.Screen, []view.Ask) {
		return s, []view.Ask{view.Open{Screen: NewTrace(r.CallID)}}
	}}}, s.listKeys(c)...)
}

func (s ended) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	var asks []view.Ask
	s.list, asks = s.list.Update(c, 0, c.Height, m)
	next, more := s.updateDetail(c, m)
	return next, append(asks, more...)
}

func (s ended) listKeys(c *view.Context) []view.Key {
	keys := s.list.Keys(c, c.Height, func(l view.Window[api.CallRecord]) view.Screen { s.list = l; return s })
	return view.AfterKeys(keys, func(s ended) (view.Screen, []view.Ask) { return s.updateDetail(c, nil) })
}

func (s ended) updateDetail(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	row, _ := s.list.Chosen(c)
	var asks []view.Ask
	s.preview, asks = s.preview.update(c, m, row.CallID)
	return s, asks
}

func (s ended) View(c *view.Context, w, h int) []string {
	return withAudioColumns(s.list, api.CallRecord.Audio).View(c, w, h)
}

// byCallID stands before the place of a page that was found by its Call-ID.
const byCallID = "call:"

// records asks for calls that have ended: all, or those of an identity or else of a
// Call-ID.
func records(ctx context.Context, c *api.Client, p view.Part) (view.Page[api.CallRecord], error) {
	after, byID := strings.CutPrefix(p.After, byCallID)
	q := api.CallRecordQuery{User: p.Match, After: after, Limit: p.Limit}
	if byID {
		q.User, q.CallID = "", p.Match
	}
	page, err := c.CallRecords(ctx, q)
	if err == nil && len(page.Records) == 0 && p.Match != "" && p.After == "" {
		q.User, q.CallID, byID = "", p.Match, true
		page, err = c.CallRecords(ctx, q)
	}
	if byID && page.Next != "" {
		page.Next = byCallID + page.Next
	}
	return view.Page[api.CallRecord]{Rows: page.Records, Next: page.Next, Note: silent(page.Silent, "calls")}, err
}
