package people

import (
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/criteria"
	"bellwether/tui/draw"
	"bellwether/tui/hss"
	"bellwether/tui/view"
	"bellwether/tui/voicemail"
)

// Subscribers is the page of those who may register.
type Subscribers struct {
	list      view.Window[api.Subscriber]
	selection view.Selection[person]
	ladder    Ladder
}

var nameColumn = draw.Column{Title: "NAME", Least: 16, Optional: true}

// NewSubscribers returns it.
func NewSubscribers(l Ladder) Subscribers {
	return Subscribers{ladder: l, selection: newSelection(), list: view.Window[api.Subscriber]{
		Columns: []draw.Column{{Title: "SUBSCRIBER"}, nameColumn, {Title: "CREDENTIALS", Spare: 2}, {Title: "IDENTITIES", Spare: 1}},
		Item: func(_ *view.Context, s api.Subscriber) view.Item {
			var ids []string
			for _, id := range s.Identities {
				ids = append(ids, id.URI)
			}
			return view.Item{ID: s.IMPI, Cells: []draw.Cell{draw.Text(s.IMPI), draw.Text(s.Name), draw.Text(secrets(s)), draw.Text(strings.Join(ids, " "))}}
		},
		Orders: []api.Sort{"impi", "", "secret", "identities"}, Usual: "impi", First: 2,
		Load:  subscribers,
		Empty: "No subscribers.",
	}}
}

// Title is its name.
func (Subscribers) Title() string { return "subscribers" }

// Command shows the same.
func (s Subscribers) Command() string { return "bellwether subscriber list" + s.list.Flags() }

// Typing reports whether the search is being written.
func (s Subscribers) Typing() bool { return s.list.Typing() }

// Keys are those of the list and of the chosen subscriber.
func (s Subscribers) Keys(c *view.Context) []view.Key {
	sub, ok := s.list.Chosen(c)
	off := ""
	if !ok {
		off = "no subscriber is selected"
	}
	return append(append([]view.Key{
		{On: []string{"enter"}, Help: "details", Hint: true, Off: off, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{view.Open{Screen: NewUser(sub.IMPI, s.ladder)}}
		}},
	}, append(s.changes(c), voicemail.Key(c, s, firstIdentity(sub)), voicemail.ListKey(c, s), criteria.Key(s, firstIdentity(sub)), hss.Key(s))...), s.listKeys(c)...)
}

func firstIdentity(s api.Subscriber) string {
	if len(s.Identities) == 0 {
		return ""
	}
	return s.Identities[0].URI
}

// Update folds what comes.
func (s Subscribers) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	if a, ok := m.(view.Answer); ok && a.Name == editCall {
		return s, []view.Ask{openForm(c, a)}
	}
	var asks []view.Ask
	s.list, asks = s.list.Update(c, 0, c.Height, m)
	next, more := s.updateDetail(c, m)
	return next, append(asks, more...)
}

func (s Subscribers) listKeys(c *view.Context) []view.Key {
	keys := s.list.Keys(c, c.Height, func(l view.Window[api.Subscriber]) view.Screen { s.list = l; return s })
	return view.AfterKeys(keys, func(s Subscribers) (view.Screen, []view.Ask) { return s.updateDetail(c, nil) })
}

func (s Subscribers) updateDetail(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	row, _ := s.list.Chosen(c)
	var asks []view.Ask
	s.selection, asks = selectUser(c, s.selection, m, row.IMPI)
	return s, asks
}

// View draws the list.
func (s Subscribers) View(c *view.Context, w, h int) []string {
	s.list.About, s.list.Counted = strconv.Itoa(c.Status.Subscribers)+" provisioned", true
	return s.list.View(c, w, h)
}
