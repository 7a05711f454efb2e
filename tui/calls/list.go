package calls

import (
	"context"
	"fmt"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/texts"
	"bellwether/tui/view"
)

// Calls is the list of the calls in progress (view.Screen).
type Calls struct {
	list    view.Window[api.Call]
	preview preview
}

// New returns the page of all calls.
func New() Calls {
	return Calls{preview: newPreview(2 * time.Second), list: view.Window[api.Call]{
		Columns: []draw.Column{
			{Title: "FROM", Least: nameWidth, Max: 30}, {Title: "TO", Least: nameWidth, Max: 30}, {Title: "STATE", Spare: 1}, {Title: "DURATION", Right: true, Spare: 2}, {Title: "PATH", Spare: 3, Max: 30}, {Title: "CALL-ID", Spare: 4, Max: 40},
		},
		Orders: []api.Sort{"from", "to", "state", "-started", "workers", "call-id"}, Usual: "started",
		Item: call, Gone: hungUp, Load: running, Forward: true, Every: time.Second, Empty: "No calls in progress. Press e for ended calls.",
	}}
}

// hungUp is a call that has ended.
func hungUp(k api.Call) api.Call {
	k.State = "ended"
	return k
}

// nameWidth is how much of a party's name is shown before anything else is left out
// for more of it.
const nameWidth = 14

// callState is the state of a call, and its duration if it has not ended.
func callState(c *view.Context, k api.Call) (state draw.Cell, duration string) {
	state = draw.Text(k.State)
	switch k.State {
	case "ended":
		return draw.Cell{Text: k.State, Style: draw.Strong}, ""
	case "confirmed":
		state.Style = draw.Good
	case "ringing":
		state.Style = draw.Warn
	}
	return state, draw.CallTime(c.Now.Sub(k.Started))
}

// call is the row of a call.
func call(c *view.Context, k api.Call) view.Item {
	state, lasts := callState(c, k)
	return view.Item{ID: k.CallID, Cells: append([]draw.Cell{
		draw.Text(who(c, k.From)), draw.Text(calledParty(c, k)), state, draw.Text(lasts), draw.Text(way(k.POrig, k.SOrig, k.I, k.STerm, k.PTerm)), draw.Text(k.CallID),
	}, audioCells(k.Audio)...)}
}

// calledParty is the number that was called, and who has answered for it.
func calledParty(c *view.Context, k api.Call) string {
	if by := k.Answerer(); by != "" && by != api.Number(k.To) {
		return who(c, k.To) + " → " + by
	}
	return who(c, k.To)
}

func who(c *view.Context, identity string) string {
	return strings.TrimPrefix(view.ShortIdentity(identity, c.Status.Domain), "conf=") // a room's number
}

// way are the workers that there are.
func way(ids ...string) string {
	var there []string
	for _, id := range ids {
		if id != "" {
			there = append(there, id)
		}
	}
	return strings.Join(there, " ")
}

// Title is its name.
func (Calls) Title() string { return "calls" }

// Command shows the same.
func (s Calls) Command() string { return "bellwether call list" + s.list.Flags() }

// Typing reports whether the search is being written.
func (s Calls) Typing() bool { return s.list.Typing() }

// Keys are those of the list and of the chosen call.
func (s Calls) Keys(c *view.Context) []view.Key {
	k, ok := s.list.Chosen(c)
	off := ""
	if !ok {
		off = "no call is selected"
	}
	over := off
	if k.State == "ended" {
		over = "the call has ended"
	}
	keys := []view.Key{
		{On: []string{"enter"}, Help: "ladder", Hint: true, Off: off, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{view.Open{Screen: NewTrace(k.CallID)}}
		}},
		{On: []string{"d"}, Help: "hang up", Hint: true, Off: over, Role: api.Operator, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{hangUpCall(k.CallID, parties(c, k.From, k.To))}
		}},
		{On: []string{"e"}, Help: "ended calls", Hint: true, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{view.Open{Screen: newEnded()}}
		}},
		{On: []string{"f"}, Help: "failed requests", Hint: true, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{view.Open{Screen: NewFailed()}}
		}},
	}
	if !c.NoCluster && !view.Standalone(c.Status) {
		keys = append(keys, view.Key{On: []string{"m"}, Help: "SMS", Hint: true, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{view.Open{Screen: texts.New("")}}
		}})
	}
	return append(keys, s.listKeys(c)...)
}

// Commands show the ladder of any call or user. Each listed call is offered.
func (s Calls) Commands(c *view.Context) []view.Command {
	trace := func(id string) view.Ask { return view.Open{Screen: NewTrace(id)} }
	out := []view.Command{
		{Words: "call trace", Takes: "CALL-ID", Does: "ladder of a call", With: trace},
		{Words: "call trace --user", Takes: "IDENTITY", Does: "calls and registrations of a user", With: func(id string) view.Ask { return view.Open{Screen: NewUser(id)} }},
	}
	for _, k := range s.list.Rows() {
		out = append(out, view.Command{Words: "call trace", Takes: "CALL-ID", Does: who(c, k.From) + " → " + who(c, k.To), With: trace, Names: []string{k.CallID}})
	}
	return out
}

// Update folds what comes.
func (s Calls) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	var asks []view.Ask
	s.list, asks = s.list.Update(c, 0, c.Height, m)
	next, more := s.updateDetail(c, m)
	return next, append(asks, more...)
}

func (s Calls) listKeys(c *view.Context) []view.Key {
	keys := s.list.Keys(c, c.Height, func(l view.Window[api.Call]) view.Screen { s.list = l; return s })
	return view.AfterKeys(keys, func(s Calls) (view.Screen, []view.Ask) { return s.updateDetail(c, nil) })
}

func (s Calls) updateDetail(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	row, _ := s.list.Chosen(c)
	var asks []view.Ask
	s.preview, asks = s.preview.update(c, m, row.CallID)
	return s, asks
}

// View draws the list.
func (s Calls) View(c *view.Context, w, h int) []string {
	if !s.list.Sorted() {
		s.list.About = "oldest first"
	}
	return withAudioColumns(s.list, func(k api.Call) api.Audio { return k.Audio }).View(c, w, h)
}

// silent says that something may be missing.
func silent(nodes int, what string) string {
	switch nodes {
	case 0:
		return ""
	case 1:
		return "1 node did not answer: " + what + " may be missing"
	}
	return fmt.Sprintf("%d nodes did not answer: %s may be missing", nodes, what)
}

// running asks for calls in progress.
func running(ctx context.Context, c *api.Client, p view.Part) (view.Page[api.Call], error) {
	list, err := c.Calls(ctx, api.CallQuery{Match: p.Match, Sort: p.Sort, After: p.After, Limit: p.Limit})
	return view.Page[api.Call]{Rows: list.Calls, Next: list.Next, Total: list.Total, Note: silent(list.Silent, "calls")}, err
}
