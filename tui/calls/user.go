package calls

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/ladder"
	"bellwether/tui/view"
)

// User is the list of what a user's phones did: calls, registrations and the rest,
// as far as the nodes still hold the messages (view.Screen).
type User struct {
	traced
	list  view.List
	items []view.Item
}

// NewUser returns it for who has an identity.
func NewUser(identity string) User {
	return User{traced: traced{query: api.TraceQuery{User: identity}, liveKey: "L"}, list: view.List{Sort: -1, Columns: []draw.Column{
		{Title: "LAST"}, {Title: "TYPE"}, {Title: "FROM", Least: nameWidth, Max: 30}, {Title: "TO", Least: nameWidth, Max: 30}, {Title: "STATE"}, {Title: "DURATION", Right: true, Spare: 2},
		{Title: "MESSAGES", Right: true, Spare: 3}, {Title: "CALL-ID", Spare: 4, Max: 40},
	}}}
}

// Title names the user.
func (s User) Title() string { return "messages of " + strings.TrimPrefix(s.query.User, "sip:") }

// Command shows the same.
func (s User) Command() string { return "bellwether call trace --user " + view.Quote(s.query.User) }

// Typing reports whether the filter is being written.
func (s User) Typing() bool { return s.list.Typing() }

// row is that of an exchange.
func row(c *view.Context, x ladder.Exchange) view.Item {
	state := draw.Cell{Text: x.State}
	switch {
	case x.Status >= 300, x.State == "ringing":
		state.Style = draw.Warn
	case x.Status >= 200, x.State == "confirmed":
		state.Style = draw.Good
	}
	took := x.Last.Sub(x.Began)
	return view.Item{ID: x.CallID, Order: []float64{0: float64(x.Last.UnixMicro()), 5: took.Seconds(), 6: float64(x.Messages)}, Cells: []draw.Cell{
		draw.Text(clock(c, x.Last)), draw.Text(x.What()), draw.Text(who(c, x.From)), draw.Text(who(c, x.To)), state, draw.Text(draw.CallTime(took)), draw.Text(strconv.Itoa(x.Messages)), draw.Text(x.CallID),
	}}
}

// clock is a time, with its day where that is more than a day ago.
func clock(c *view.Context, t time.Time) string {
	if t = t.In(c.Now.Location()); c.Now.Sub(t) >= 24*time.Hour {
		return t.Format("2006-01-02 15:04")
	}
	return t.Format("15:04:05")
}

// Keys are those of the list and of the chosen exchange.
func (s User) Keys(c *view.Context) []view.Key {
	id, off := s.list.Chosen(s.items), ""
	if id == "" {
		off = "no row is selected"
	}
	return append([]view.Key{
		{On: []string{"enter"}, Help: "ladder", Hint: true, Off: off, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{view.Open{Screen: s.ladder(id)}}
		}},
		s.follow(func(t traced) view.Screen { s.traced = t; return s }),
	}, s.list.Keys(s.items, c.Height-1, func(l view.List) view.Screen { s.list = l; return s })...)
}

// ladder is that of an exchange. It begins with what is here: the nodes may have
// forgotten it.
func (s User) ladder(callID string) Trace {
	t := NewTrace(callID)
	t.user, t.trace = s.query.User, s.trace
	t.trace.Messages = slices.DeleteFunc(slices.Clone(s.trace.Messages), func(m api.TraceMessage) bool { return ladder.Parse(m.Raw).Header("Call-ID") != callID })
	return t.put()
}

// Update folds what comes.
func (s User) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	var asks []view.Ask
	came := false
	if s.traced, came, asks = s.traced.update(c, m); came {
		s.items = nil
		for _, x := range ladder.Exchanges(s.trace) {
			s.items = append(s.items, row(c, x))
		}
	}
	s.list = s.list.Update(s.items, 1, c.Height-1, m)
	return s, asks
}

// View draws the list, below a line on how new and complete it is.
func (s User) View(c *view.Context, w, h int) []string {
	if len(s.items) == 0 {
		return s.nothing(w, h)
	}
	state := s.state(c)
	about := strconv.Itoa(len(s.items)) + " calls and registrations, newest first"
	room := max(1, w-draw.Width(state.Text)-2)
	lines := []string{draw.Cut(draw.Dim.In(draw.Fit(about, room))+"  "+state.Style.In(state.Text), w)}
	return draw.Crop(append(lines, s.list.View(s.items, w, h-1)...), w, h)
}
