package people

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
	"bellwether/tui/voicemail"
)

// User is the screen of one user: where he is registered and who serves him, or
// why he is not registered, and his calls.
type User struct {
	name   string // identity, or IMPI
	ladder Ladder
	list   view.List

	is    person
	known bool // is holds something
	err   error
	at    time.Time // when is was so
	asked time.Time
	under bool // an answer is awaited
}

// person is what the node knows of somebody.
type person struct {
	user   api.User
	absent *api.Error     // why he is not registered; nil: he is
	sub    api.Subscriber // zero: there is none
	calls  []api.Call
}

// lookEvery is how often one user is asked for.
const lookEvery = 3 * time.Second

// NewUser returns the screen of who has an identity or an IMPI.
func NewUser(name string, l Ladder) User { return User{name: name, ladder: l} }

// Title names the user.
func (s User) Title() string { return draw.Cut(draw.Clean(strings.TrimPrefix(s.name, "sip:")), 30) }

// Command shows the same.
func (s User) Command() string { return "bellwether user show " + view.Argument(s.name) }

// Typing reports whether the filter is being written.
func (s User) Typing() bool { return s.list.Typing() }

func (s User) ask(c *view.Context) (view.Screen, []view.Ask) {
	s.asked, s.under = c.Now, true
	name := s.name
	return s, []view.Ask{view.Call{Name: "user", Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) {
		return look(ctx, c, name)
	}}}
}

// look asks for all that is known of somebody.
func look(ctx context.Context, c *api.Client, name string) (person, error) {
	var p person
	var err error
	sub, missing := c.Subscriber(ctx, name)
	if missing == nil {
		p.sub = sub
		if !strings.Contains(name, ":") && len(sub.Identities) > 0 { // it was the IMPI
			name = sub.Identities[0].URI
		}
	}
	if p.user, err = c.User(ctx, name); err != nil {
		if !errors.As(err, &p.absent) || p.absent.Code == api.Unreachable {
			return p, err
		}
		return p, nil
	}
	p.calls, err = callsOf(ctx, c, p.user.Identities)
	return p, err
}

// Update folds what comes.
func (s User) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	switch m := m.(type) {
	case view.Opened:
		return s.ask(c)
	case view.Tick:
		if !s.under && c.Now.Sub(s.asked) >= lookEvery {
			return s.ask(c)
		}
	case view.Answer:
		s.under = false
		if s.err = m.Err; m.Err == nil {
			s.is, s.known, s.at = m.Value.(person), true, c.Now
		}
	default:
		s.list = s.table().Update(s.items(c, c.Width), 0, c.Height, m)
	}
	return s, nil
}

func (s User) table() view.List {
	s.list.Fixed, s.list.Sort = true, -1
	s.list.Columns = []draw.Column{{Title: ""}, {Title: draw.Clean(s.name)}}
	return s.list
}

const callRow = "call "

// Keys are those of the list and of the chosen call.
func (s User) Keys(c *view.Context) []view.Key {
	items := s.items(c, c.Width)
	id, isCall := strings.CutPrefix(s.table().Chosen(items), callRow)
	off, none, identity := "", "", s.identity()
	switch {
	case s.ladder == nil:
		off = "there is no screen of a call's messages"
		none = off
	case !isCall:
		off = "choose one of the calls first"
	}
	if identity == "" {
		none = "nothing is known of him"
	}
	return append([]view.Key{
		{On: []string{"enter"}, Help: "messages of the call", Hint: true, Off: off, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{s.ladder(api.TraceQuery{CallID: id})}
		}},
		{On: []string{"t"}, Help: "what his phones did", Hint: true, Off: none, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{s.ladder(api.TraceQuery{User: identity})}
		}},
		voicemail.Key(c, s, identity),
	}, s.table().Keys(items, c.Height, func(l view.List) view.Screen { s.list = l; return s })...)
}

// identity is a public one of his; empty: none is known.
func (s User) identity() string {
	switch {
	case len(s.is.user.Identities) > 0:
		return s.is.user.Identities[0]
	case len(s.is.sub.Identities) > 0:
		return s.is.sub.Identities[0].URI
	}
	return ""
}

// View draws everything as one list, so that it can be read in a small window.
func (s User) View(c *view.Context, w, h int) []string {
	if !s.known {
		if s.err != nil {
			return []string{draw.Bad.In(draw.Cut(draw.Clean(s.err.Error()), w))}
		}
		return []string{draw.Dim.In(draw.Cut("loading ...", w))}
	}
	return s.table().View(s.items(c, w), w, h)
}

const labelWidth = 14

// items are the rows for w columns.
func (s User) items(c *view.Context, w int) []view.Item {
	var out []view.Item
	label, n := "", 0
	add := func(style draw.Style, text string) {
		for _, l := range draw.Wrap(draw.Clean(text), max(1, w-labelWidth-6)) {
			out = append(out, view.Item{ID: "row " + strconv.Itoa(n), Cells: []draw.Cell{{Text: draw.Fit(label, labelWidth), Style: draw.Dim}, {Text: l, Style: style}}})
			label = ""
			n++
		}
	}
	is := func(what string) { label = what }
	if !s.known {
		return nil
	}
	u, sub := s.is.user, s.is.sub
	if s.err != nil {
		is("NOT NEW")
		add(draw.Bad, draw.Span(c.Now.Sub(s.at))+" old: "+s.err.Error())
	}
	is("State")
	if s.is.absent == nil {
		add(draw.Good, "registered, "+left(c.Now, u.Expires))
		if r := u.LastRefusal; r != nil {
			is("Last refusal")
			add(draw.Warn, draw.Span(c.Now.Sub(r.At))+" ago, because "+r.Cause)
		}
	} else {
		add(draw.Bad, "NOT REGISTERED: "+s.is.absent.Message)
		if s.is.absent.WhatToDo != "" {
			is("What to do")
			add(draw.Normal, s.is.absent.WhatToDo)
		}
	}
	if sub.IMPI != "" {
		is("Subscriber")
		add(draw.Normal, sub.IMPI+", "+secrets(sub))
		is("Identities")
		for _, id := range sub.Identities {
			text := id.URI
			if id.Set > 0 {
				text += fmt.Sprintf(" (registration set %d)", id.Set+1)
			}
			if id.Barred {
				text += " (barred)"
			}
			add(draw.Normal, text)
		}
	}
	if s.is.absent != nil {
		return out
	}
	for _, x := range []struct {
		kind string
		api.Serving
	}{{"P-CSCF", u.PCSCF}, {"S-CSCF", u.SCSCF}} {
		is(x.kind)
		cell := at(c, x.Serving)
		add(cell.Style, cell.Text)
	}
	for _, k := range u.Contacts {
		is("Phone")
		add(draw.Normal, k.URI)
		text := left(c.Now, k.Expires) + ", q " + strconv.FormatFloat(k.Q, 'g', 3, 64)
		if k.Flow != "" {
			text += ", by " + k.Flow
		}
		add(draw.Dim, text)
	}
	is("Path")
	for _, r := range u.Path {
		add(draw.Normal, r)
	}
	is("Service-Route")
	for _, r := range u.ServiceRoute {
		add(draw.Normal, r)
	}
	if is("Calls"); len(s.is.calls) == 0 {
		add(draw.Dim, "none now")
	}
	for _, k := range s.is.calls {
		text := "from " + k.From
		if among(u.Identities, k.From) {
			text = "to " + k.To
		}
		out = append(out, view.Item{ID: callRow + k.CallID, Cells: []draw.Cell{{Text: draw.Fit(label, labelWidth), Style: draw.Dim}, draw.Text(k.State + " for " + draw.Span(c.Now.Sub(k.Started)) + ", " + text)}})
		label = ""
	}
	return out
}

// left says when a registration ends.
func left(now, ends time.Time) string {
	if d := ends.Sub(now); d > 0 {
		return "ends in " + draw.Span(d)
	}
	return "ended " + draw.Span(now.Sub(ends)) + " ago"
}

// at says on which nodes a user is served.
func at(c *view.Context, s api.Serving) draw.Cell {
	on := func(id string) string {
		if w, ok := c.Worker(id); ok {
			return id + " on " + w.Node
		}
		return id
	}
	switch {
	case s.Home == "":
		return draw.Cell{Text: "none of ours", Style: draw.Warn}
	case s.Serving == "":
		return draw.Cell{Text: "NOBODY serves him; home is " + on(s.Home), Style: draw.Bad}
	case s.Serving != s.Home:
		return draw.Cell{Text: on(s.Serving) + ", in place of " + on(s.Home), Style: draw.Warn}
	}
	return draw.Text(on(s.Home))
}

// secrets names the kinds of what is stored to prove that it is him.
func secrets(s api.Subscriber) string {
	var kinds []string
	if len(s.Algorithms) > 0 {
		kinds = append(kinds, "password ("+strings.Join(s.Algorithms, ", ")+")")
	}
	if s.AKA != nil {
		kinds = append(kinds, "SIM")
	}
	if len(kinds) == 0 {
		return "no secret"
	}
	return strings.Join(kinds, " and ")
}

func figure(n int) draw.Cell { return draw.Text(strconv.Itoa(n)) }
