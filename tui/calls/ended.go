package calls

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// ended is the list of the calls that have ended, the newest first.
type ended struct {
	list    view.Window[endedRow]
	preview preview
	filter  endedFilter
}

// endedRow is a call, or one of the legs below it.
type endedRow struct {
	api.EndedCall
	branch string // of the tree, before a leg; "" for a call
}

func newEnded() ended {
	return ended{preview: newPreview(10 * time.Second), list: view.Window[endedRow]{
		Columns: []draw.Column{
			{Title: "ENDED"}, {Title: "FROM", Least: nameWidth, Max: 30}, {Title: "TO", Least: nameWidth, Max: 30}, {Title: "DURATION", Right: true, Spare: 2}, {Title: "OUTCOME", Spare: 1}, {Title: "ENDED BY", Spare: 3},
			{Title: "REASON", Spare: 4, Max: 40}, {Title: "WORKERS", Spare: 5, Max: 30}, {Title: "CALL-ID", Spare: 6, Max: 40},
		},
		Item: record, Load: endedFilter{}.load, Forward: true, About: endedAbout, Empty: "No call records.",
	}}
}

// record is the row of a call that has ended.
func record(c *view.Context, r endedRow) view.Item {
	talked := ""
	if !r.Answer.IsZero() {
		talked = draw.CallTime(time.Duration(r.Duration * float64(time.Second)))
	}
	id, end, from, to := r.ID, draw.Text(clock(c, r.End)), draw.Text(who(c, cmp.Or(r.Caller, r.From))), r.Called()
	if r.branch != "" {
		id, end, from.Style, to = "leg "+id, draw.Cell{Text: r.branch + " " + r.Kind(), Style: draw.Dim}, draw.Dim, r.Target()
	}
	return view.Item{ID: id, Cells: append([]draw.Cell{
		end, from, draw.Text(who(c, to)), draw.Text(talked), outcome(r), draw.Text(r.EndedBy), draw.Text(r.Reason),
		draw.Text(way(r.Workers...)), draw.Text(r.CallID),
	}, audioCells(r.Audio())...)}
}

func outcome(r endedRow) draw.Cell {
	switch {
	case r.Missed && r.Outcome == "refused":
		return draw.Cell{Text: fmt.Sprintf("missed %d", r.Status), Style: draw.Warn}
	case r.Missed:
		return draw.Cell{Text: r.Result(), Style: draw.Warn}
	case r.InProgress || r.AnsweredBy != "":
		return draw.Text(r.Result())
	}
	switch r.Outcome {
	case "answered":
		return draw.Cell{Text: r.Result(), Style: draw.Good}
	case "refused", "expired":
		return draw.Cell{Text: fmt.Sprintf("%s %d", r.Outcome, r.Status), Style: statusStyle(r.Status)}
	}
	return draw.Text(r.Outcome)
}

func (s ended) Title() string { return s.filter.title() }

func (s ended) Command() string { return "bellwether cdr list" + s.filter.flags() }

func (s ended) Typing() bool { return s.list.Typing() }

func (s ended) Keys(c *view.Context) []view.Key {
	r, ok := s.list.Chosen(c)
	off := ""
	if !ok {
		off = "no call is selected"
	}
	return append([]view.Key{{On: []string{"enter"}, Help: "ladder", Hint: true, Off: off, Do: func() (view.Screen, []view.Ask) {
		return s, []view.Ask{view.Open{Screen: NewTrace(r.CallID)}}
	}}}, append(s.filterKeys(c), s.listKeys(c)...)...)
}

func (s ended) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	if a, ok := m.(view.Answer); ok && a.Name == trunksCall {
		return s.nextTrunk(c, a)
	}
	var asks []view.Ask
	s.list, asks = s.list.Update(c, 0, c.Height, m)
	next, more := s.updateDetail(c, m)
	return next, append(asks, more...)
}

func (s ended) listKeys(c *view.Context) []view.Key {
	keys := s.list.Keys(c, c.Height, func(l view.Window[endedRow]) view.Screen { s.list = l; return s })
	return view.AfterKeys(keys, func(s ended) (view.Screen, []view.Ask) { return s.updateDetail(c, nil) })
}

func (s ended) updateDetail(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	row, _ := s.list.Chosen(c)
	var asks []view.Ask
	s.preview, asks = s.preview.update(c, m, row.CallID)
	return s, asks
}

func (s ended) View(c *view.Context, w, h int) []string {
	s.list.Counted = slices.ContainsFunc(s.list.Rows(), func(r endedRow) bool { return r.branch != "" }) // legs are no calls
	return withAudioColumns(s.list, endedRow.Audio).View(c, w, h)
}

// byCallID stands before the place of a page that was found by its Call-ID.
const byCallID = "call:"

// load asks for calls that have ended: all, or those of an identity or else of a
// Call-ID.
func (f endedFilter) load(ctx context.Context, c *api.Client, p view.Part) (view.Page[endedRow], error) {
	after, byID := strings.CutPrefix(p.After, byCallID)
	q := api.CallRecordQuery{User: p.Match, After: after, Limit: p.Limit, Missed: f.missed, Trunk: f.trunk}
	if byID {
		q.User, q.CallID = "", p.Match
	}
	page, err := c.EndedCalls(ctx, q)
	if err == nil && len(page.Calls) == 0 && page.Next == "" && p.Match != "" && p.After == "" {
		q.User, q.CallID, byID = "", p.Match, true
		page, err = c.EndedCalls(ctx, q)
	}
	if byID && page.Next != "" {
		page.Next = byCallID + page.Next
	}
	var rows []endedRow
	for _, call := range page.Calls {
		rows = append(rows, endedRow{EndedCall: call})
		for i, leg := range call.Details() {
			branch := "├"
			if i == len(call.Legs)-1 {
				branch = "└"
			}
			rows = append(rows, endedRow{api.EndedCall{CallRecord: leg}, branch})
		}
	}
	return view.Page[endedRow]{Rows: rows, Next: page.Next, Note: silent(page.Silent, "calls")}, err
}
