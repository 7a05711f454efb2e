package missed

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/report/cdr"
)

// minPrefix is how much of an id names a row.
const minPrefix = 6

// entry is what is kept in memory of a line: none of a visitor's texts, but where they are.
type entry struct {
	id       string // of a mark: of what it marks
	kind     cdr.MissedKind
	time     int64 // Unix milliseconds
	group    string
	pageCall string
	by       string

	file        *file
	offset, end int64
}

// row is a call, a message or both, with the last mark if there is one.
type row struct{ call, message, mark *entry }

// id is what marks refer to. So a message opens a call again that was done without it.
func (r row) id() string { return cmp.Or(r.message, r.call).id }

func (r row) first() *entry { return cmp.Or(r.call, r.message) }

func (r row) done() bool { return r.mark != nil && r.mark.kind == cdr.MissedDone }

func oldestFirst(a, b *entry) int {
	if a.time != b.time {
		return cmp.Compare(a.time, b.time)
	}
	return cmp.Or(cmp.Compare(a.id, b.id), cmp.Compare(a.kind, b.kind))
}

// fold makes rows of entries, the newest first. Neither their order nor duplicates matter.
func fold(entries []*entry) []row {
	slices.SortFunc(entries, oldestFirst)
	type key struct{ group, pageCall string }
	var rows []row
	seen, marks, last := map[string]bool{}, map[string]*entry{}, map[key]int{}
	for _, e := range entries {
		if e.kind == cdr.MissedDone || e.kind == cdr.MissedUndone {
			marks[e.id] = e
			continue
		}
		if seen[e.id] {
			continue
		}
		seen[e.id] = true
		// A client may use its id of a call again, and by two nodes' clocks a message may precede its call.
		k := key{e.group, e.pageCall}
		i, ok := last[k]
		isCall := e.kind == cdr.MissedCall
		if !ok || e.pageCall == "" || isCall && rows[i].call != nil || !isCall && rows[i].message != nil {
			i, last[k], rows = len(rows), len(rows), append(rows, row{})
		}
		if isCall {
			rows[i].call = e
		} else {
			rows[i].message = e
		}
	}
	for i, r := range rows {
		rows[i].mark = marks[r.id()]
	}
	slices.SortFunc(rows, func(a, b row) int { return oldestFirst(b.first(), a.first()) })
	return rows
}

// find returns the row of the call or message whose id begins with a prefix.
func find(rows []row, prefix string) (row, error) {
	const advice = "see 'bellwether webcall missed list --all'"
	if len(prefix) < minPrefix {
		return row{}, api.Errorf(api.Invalid, "the id %q has fewer than %d characters", prefix, minPrefix).Advise(advice)
	}
	named := func(e *entry) bool { return e != nil && strings.HasPrefix(e.id, prefix) }
	var found row
	for _, r := range rows {
		if !named(r.call) && !named(r.message) {
			continue
		}
		if found != (row{}) {
			return row{}, api.Errorf(api.Conflict, "several ids begin with %s, such as %s and %s", prefix, found.id(), r.id()).Advise("give more of the id")
		}
		found = r
	}
	if found == (row{}) {
		return found, api.Errorf(api.NotFound, "there is no missed call %.64q", prefix).Advise(advice)
	}
	return found, nil
}

// describe joins the lines of a row; one of them may be zero. The message has the later word.
func describe(r row, call, message cdr.Missed) api.MissedCall {
	m := api.MissedCall{
		ID: r.id(), Time: time.UnixMilli(r.first().time).UTC(), Group: r.first().group, Agent: cmp.Or(call.Agent, message.Agent),
		Name: cmp.Or(message.Name, call.Name), Number: message.Number, Text: message.Text, MessageAt: message.Time,
		Subject: cmp.Or(message.Subject, call.Subject), Page: cmp.Or(message.Page, call.Page),
		CallID: call.CallID, Chat: call.Chat, Cause: call.Cause, Reason: call.Reason, Waited: call.Waited, Done: r.done(),
		Address: cmp.Or(message.Address, call.Address),
	}
	if !strings.Contains(m.Text, call.Text) { // an unanswered chat, which the widget may have copied into its form
		m.Text = strings.TrimSpace(call.Text + "\n" + m.Text)
	}
	for _, f := range slices.Concat(message.Fields, call.Fields) {
		if !slices.Contains(m.Fields, api.FormAnswer(f)) {
			m.Fields = append(m.Fields, api.FormAnswer(f))
		}
		if strings.EqualFold(f.Name, "number") {
			m.Number = cmp.Or(m.Number, f.Value)
		}
	}
	if r.mark != nil {
		m.MarkedBy, m.MarkedAt = r.mark.by, time.UnixMilli(r.mark.time).UTC()
	}
	return m
}
