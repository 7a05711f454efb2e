package people

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/criteria"
	"bellwether/tui/draw"
	"bellwether/tui/services"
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

	services    api.UserServices // only on the user's own screen
	servicesErr error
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
		p, err := look(ctx, c, name)
		if identity := (User{is: p}).identity(); err == nil && identity != "" {
			p.services, p.servicesErr = servicesOf(ctx, c, identity)
		}
		return p, err
	}}}
}

// servicesOf returns none for another core's user, and at a node that is too old.
func servicesOf(ctx context.Context, c *api.Client, identity string) (api.UserServices, error) {
	all, err := c.UserServices(ctx, identity)
	if len(all) == 1 {
		return all[0], err
	}
	if e, ok := errors.AsType[*api.Error](err); ok && (e.Code == api.NotFound || e.Code == api.Unsupported) {
		err = nil
	}
	return api.UserServices{}, err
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
		off = "traces are not available here"
		none = off
	case !isCall:
		off = "select a call first"
	}
	if identity == "" {
		none = "unknown user"
	}
	return slices.Concat([]view.Key{
		{On: []string{"enter"}, Help: "ladder of the call", Hint: true, Off: off, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{s.ladder(api.TraceQuery{CallID: id})}
		}},
		{On: []string{"t"}, Help: "SIP trace", Hint: true, Off: none, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{s.ladder(api.TraceQuery{User: identity})}
		}},
		voicemail.Key(c, s, identity),
	}, services.UserKeys(s, s.is.services), []view.Key{
		criteria.Key(s, identity),
		deregisterKey(s, s.is.user.Identity, false), deregisterKey(s, s.is.user.Identity, true),
	}, s.table().Keys(items, c.Height, func(l view.List) view.Screen { s.list = l; return s }))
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

const labelWidth = 15

// items are the rows for w columns.
func (s User) items(c *view.Context, w int) []view.Item {
	if !s.known {
		return nil
	}
	var rows []view.Property
	if s.err != nil {
		rows = append(rows, styled("Stale", draw.Bad, draw.Span(c.Now.Sub(s.at))+" old: "+s.err.Error()))
	}
	rows = slices.Concat(rows, s.is.state(c), subscription(s.is.sub), services.Properties(s.is.services))
	if err := s.is.servicesErr; err != nil {
		rows = append(rows, styled("Services", draw.Warn, "cannot load: "+err.Error()))
	}
	if s.is.absent == nil {
		rows = slices.Concat(rows, s.is.contacts(c), s.is.routing())
	}
	var out []view.Item
	add := func(id, label string, value draw.Cell) {
		out = append(out, view.Item{ID: id, Cells: []draw.Cell{{Text: draw.Fit(label, labelWidth-2), Style: draw.Dim}, value}})
	}
	for _, p := range rows {
		if p.Value.Text == "" {
			continue
		}
		for _, line := range draw.Wrap(draw.Clean(p.Value.Text), max(1, w-labelWidth-4)) {
			add("row "+strconv.Itoa(len(out)), p.Label, draw.Cell{Text: line, Style: p.Value.Style})
			p.Label = ""
		}
	}
	if s.is.absent != nil {
		return out
	}
	for i, p := range s.is.callRows(c) {
		id := "no calls"
		if i < len(s.is.calls) {
			id = callRow + s.is.calls[i].CallID
		}
		add(id, p.Label, p.Value)
	}
	return out
}

// left says when a registration ends.
func left(now, ends time.Time) string {
	if d := ends.Sub(now); d > 0 {
		return "expires in " + draw.Span(d)
	}
	return "expired " + draw.Span(now.Sub(ends)) + " ago"
}

// at says on which nodes a user is served.
func at(c *view.Context, s api.Serving) draw.Cell {
	on := func(id string) string {
		if w, ok := c.Worker(id); ok {
			return id + " on " + w.Node
		}
		return c.Status.PNNames().Of(id)
	}
	switch {
	case s.Home == "":
		return draw.Cell{Text: "none", Style: draw.Warn}
	case s.Serving == "":
		return draw.Cell{Text: "no service; home is " + on(s.Home), Style: draw.Bad}
	case s.Serving != s.Home:
		return draw.Cell{Text: on(s.Serving) + ", failed over from " + on(s.Home), Style: draw.Warn}
	}
	return draw.Text(on(s.Home))
}

// secrets names the kinds of what is stored to prove that it is him.
func secrets(s api.Subscriber) string {
	if s.External {
		return "outside HSS"
	}
	var kinds []string
	if len(s.Algorithms) > 0 {
		kinds = append(kinds, "password ("+strings.Join(s.Algorithms, ", ")+")")
	}
	if s.AKA != nil {
		kinds = append(kinds, "SIM")
	}
	if len(kinds) == 0 {
		return "none"
	}
	return strings.Join(kinds, " and ")
}

func figure(n int) draw.Cell { return draw.Text(strconv.Itoa(n)) }
