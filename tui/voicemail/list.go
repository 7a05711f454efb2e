package voicemail

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/export"
	"bellwether/tui/view"
)

// List is the screen of all mailboxes, or of all attendants (view.Screen).
type List struct {
	kind    *kind
	rows    view.Window[view.Item] // the ID is the user or number
	storage view.Reader[*api.VoicemailStorage]
}

// kind is what tells the two lists apart.
type kind struct {
	title, one, command, takes string
	columns                    []draw.Column
	page                       func(context.Context, view.Context, api.MediaListQuery) (view.Page[view.Item], error)
	open                       func(name string) view.Screen
	export                     func(ctx context.Context, source api.MediaCatalog, name, folder string) (export.Result, error)
}

var (
	mailboxes = &kind{
		title: "mailboxes", one: "mailbox", command: "voicemail", takes: "USER", page: mailboxPage, export: export.Mailboxes,
		open:    func(user string) view.Screen { return New(user) },
		columns: []draw.Column{{Title: "MAILBOX", Least: 16}, {Title: "NEW", Right: true, Spare: 2}, {Title: "STORED", Right: true}, {Title: "AUDIO", Right: true, Spare: 1}, {Title: "STATE", Least: 9}},
	}
	attendants = &kind{
		title: "attendants", one: "attendant", command: "attendant", takes: "NUMBER", page: attendantPage, export: export.Attendants,
		open:    func(number string) view.Screen { return menu{number: number} },
		columns: []draw.Column{{Title: "ATTENDANT", Least: 16}, {Title: "PROMPTS", Right: true, Spare: 1}, {Title: "AUDIO", Right: true}, {Title: "STATE"}},
	}
)

// owner returns the user of a mailbox, with the name if there is one.
func owner(user, name string) string {
	if name == "" {
		return user
	}
	return user + " (" + name + ")"
}

func mailboxPage(ctx context.Context, c view.Context, q api.MediaListQuery) (rows view.Page[view.Item], _ error) {
	page, err := c.Voicemail.Mailboxes(ctx, q)
	for _, b := range page.Mailboxes {
		rows.Rows = append(rows.Rows, view.Item{ID: b.User, Cells: []draw.Cell{
			draw.Text(owner(strings.TrimPrefix(b.User, "sip:"), b.Name)), draw.Text(fmt.Sprint(b.New)), draw.Text(fmt.Sprint(b.Messages, "/", b.MaxMessages)),
			draw.Text(Size(b.Bytes)), {Text: State(b, c.Now.Location()), Style: draw.Warn},
		}})
	}
	rows.Next = page.Next
	return rows, err
}

func attendantPage(ctx context.Context, c view.Context, q api.MediaListQuery) (rows view.Page[view.Item], _ error) {
	page, err := c.Voicemail.Attendants(ctx, q)
	for _, a := range page.Attendants {
		state := draw.Cell{Text: "closed", Style: draw.Dim}
		if a.Error != "" {
			state = draw.Cell{Text: "unreadable", Style: draw.Bad}
		} else if len(a.Warnings) > 0 {
			state = draw.Cell{Text: "dead target", Style: draw.Bad}
		} else if a.Open {
			state = draw.Cell{Text: "open", Style: draw.Good}
		}
		rows.Rows = append(rows.Rows, view.Item{ID: a.Number, Cells: []draw.Cell{
			draw.Text(strings.TrimPrefix(a.Number, "sip:")), draw.Text(fmt.Sprint(a.Prompts)), draw.Text(Size(a.Bytes)), state,
		}})
	}
	rows.Next = page.Next
	return rows, err
}

// NewList returns the list of mailboxes.
func NewList() List { return newList(mailboxes) }

func newList(k *kind) List {
	return List{kind: k, rows: view.Window[view.Item]{
		Columns: k.columns, Forward: true, Item: func(_ *view.Context, row view.Item) view.Item { return row },
		Empty: "No " + k.title + "; 'bellwether " + k.command + " set' makes one.",
	}}
}

// ListKey opens the list of mailboxes from another screen.
func ListKey(c *view.Context, from view.Screen) view.Key {
	k := view.Key{On: []string{"V"}, Help: "mailboxes and attendants", Do: func() (view.Screen, []view.Ask) {
		return from, []view.Ask{view.Open{Screen: newList(mailboxes)}}
	}}
	if c.Voicemail == nil {
		k.Off = noSource
	}
	return k
}

// Commands are those of the command line that have a screen here.
func Commands(c *view.Context) []view.Command {
	all := []view.Command{{Words: "attendant remove", Takes: "NUMBER", Role: api.Administrator, With: func(number string) view.Ask { return removeAttendant(c, number) }}}
	all = append(all, view.Command{Words: "voicemail settings", Also: "smtp operator language", Ask: view.Open{Screen: settingsScreen{}}},
		view.Command{Words: "voicemail configure", Role: api.Administrator, Ask: view.Open{Screen: settingsScreen{}}},
		view.Command{Words: "voicemail restore", Takes: "MAILBOX", Role: api.Administrator, With: func(name string) view.Ask { return restoreForm(c.Voicemail, name) }},
		view.Command{Words: "voicemail test-email", Takes: "ADDRESS", Role: api.Administrator, With: func(to string) view.Ask { return testEmail(c, to) }})
	for _, k := range []*kind{mailboxes, attendants} {
		all = append(all, view.Command{Words: k.command + " list", Also: k.title, Ask: view.Open{Screen: newList(k)}},
			view.Command{Words: k.command + " show", Takes: k.takes, With: func(name string) view.Ask { return view.Open{Screen: k.open(name)} }})
		if c.NoFiles == "" {
			with := func(name string) view.Ask { return k.exportForm(c, name) }
			all = append(all, view.Command{Words: k.command + " export", Takes: k.takes, Role: api.Operator, Ask: with(""), With: with})
		}
	}
	return all
}

// Title says what is listed.
func (l List) Title() string { return l.kind.title }

// Command shows the same.
func (l List) Command() string { return "bellwether " + l.kind.command + " list" + l.rows.Flags() }

// Typing reports whether the filter is being written.
func (l List) Typing() bool { return l.rows.Typing() }

// Keys are those of the selected row and of the list.
func (l List) Keys(c *view.Context) []view.Key {
	row, ok := l.rows.Chosen(c)
	off := ""
	if !ok {
		off = "no " + l.kind.one + " is selected"
	}
	opens := func(o view.Open) func() (view.Screen, []view.Ask) {
		return func() (view.Screen, []view.Ask) { return l, []view.Ask{o} }
	}
	keys := []view.Key{
		{On: []string{"enter"}, Help: "open", Hint: true, Off: off, Do: opens(view.Open{Screen: l.kind.open(row.ID)})},
		{On: []string{"x"}, Help: "export", Hint: true, Role: api.Operator, Off: cmp.Or(c.NoFiles, off), Do: opens(l.kind.exportForm(c, row.ID))},
		{On: []string{"X"}, Help: "export all", Role: api.Operator, Off: cmp.Or(c.NoFiles, off), Do: opens(l.kind.exportForm(c, ""))},
		{On: []string{"e"}, Help: "settings", Hint: true, Do: opens(view.Open{Screen: settingsScreen{}})},
	}
	if l.kind == mailboxes {
		keys = append(keys, view.Key{On: []string{"a"}, Help: "attendants", Hint: true, Do: opens(view.Open{Screen: newList(attendants)})})
	} else {
		keys = append(keys, view.Key{On: []string{"d"}, Help: "remove", Hint: true, Role: api.Administrator, Off: off, Do: opens(removeAttendant(c, row.ID))})
	}
	return append(keys, l.rows.Keys(c, c.Height, func(w view.Window[view.Item]) view.Screen { l.rows = w; return l })...)
}

// Update reads the rows around the selected one, and with them the use of the store.
func (l List) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	at, page := *c, l.kind.page
	l.rows.Load = func(ctx context.Context, _ *api.Client, p view.Part) (view.Page[view.Item], error) {
		if at.Voicemail == nil {
			return view.Page[view.Item]{}, errors.New(noSource)
		}
		return page(ctx, at, api.MediaListQuery{Match: p.Match, After: p.After, Limit: p.Limit})
	}
	var asks, more []view.Ask
	l.rows, asks = l.rows.Update(c, 0, c.Height, m)
	if _, tick := m.(view.Tick); at.Voicemail != nil && (!tick || len(asks) > 0) {
		l.storage, more = l.storage.Poll(c, m, func(ctx context.Context, _ *api.Client) (*api.VoicemailStorage, error) {
			first, err := at.Voicemail.Mailboxes(ctx, api.MediaListQuery{Limit: 1})
			return first.Storage, err
		})
	}
	return l, append(asks, more...)
}

// View draws the use of the store above the rows.
func (l List) View(c *view.Context, w, h int) []string {
	if s := l.storage.Value; s != nil {
		l.rows.About = "Storage: " + Storage(*s)
	}
	return l.rows.View(c, w, h)
}
