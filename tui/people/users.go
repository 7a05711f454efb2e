package people

import (
	"strconv"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// Ladder makes the ask that shows the messages of a call, or the calls and
// registrations of a user; nil: there is no such screen.
type Ladder func(api.TraceQuery) view.Ask

// Users is the page of those who are registered.
type Users struct {
	list      view.Window[api.Registration]
	selection view.Selection[person]
	worker    string // only its users; empty: all
	ladder    Ladder
}

// NewUsers returns it.
func NewUsers(l Ladder) Users { return usersOf("", l) }

// UsersOf is the screen of the users whose home a P- or S-CSCF is, or whom it serves.
func UsersOf(worker string, l Ladder) Users { return usersOf(worker, l) }

func usersOf(worker string, l Ladder) Users {
	return Users{worker: worker, ladder: l, selection: newSelection(), list: view.Window[api.Registration]{
		Columns: []draw.Column{{Title: "IDENTITY"}, nameColumn, {Title: "SUBSCRIBER", Spare: 1}, {Title: "P-CSCF"}, {Title: "S-CSCF"}},
		Item: func(c *view.Context, r api.Registration) view.Item {
			names := c.Status.PNNames()
			return view.Item{ID: r.Identity, Cells: []draw.Cell{draw.Text(r.Identity), draw.Text(r.Name), draw.Text(r.IMPI), serving(names.Serving(r.PCSCF)), serving(names.Serving(r.SCSCF))}}
		},
		Gone: func(r api.Registration) api.Registration {
			return api.Registration{Identity: r.Identity, IMPI: r.IMPI, Name: r.Name}
		},
		Orders: []api.Sort{"identity", "", "impi", "p-cscf", "s-cscf"}, Usual: "impi", First: 4,
		Load:  users(worker),
		Empty: "No users are registered.", Else: "Enter shows why that user is not registered.",
	}}
}

// serving says whose a user is, and who serves it where that is another.
func serving(s api.Serving) draw.Cell {
	switch {
	case s.Home == "":
		return draw.Cell{Text: "-", Style: draw.Dim}
	case s.Serving == "":
		return draw.Cell{Text: s.Home + ": no service", Style: draw.Bad}
	case s.Serving != s.Home:
		return draw.Cell{Text: s.Home + " → " + s.Serving, Style: draw.Warn}
	}
	return draw.Text(s.Home)
}

// Title is its name.
func (s Users) Title() string {
	if s.worker != "" {
		return "users of " + s.worker
	}
	return "users"
}

// Command shows the same.
func (s Users) Command() string {
	command := "bellwether user list" + s.list.Flags()
	if s.worker != "" {
		command += " --worker " + s.worker
	}
	return command
}

// Typing reports whether the search is being written.
func (s Users) Typing() bool { return s.list.Typing() }

// Keys are those of the list and of the chosen user.
func (s Users) Keys(c *view.Context) []view.Key {
	r, ok := s.list.Chosen(c)
	name, off := r.Identity, ""
	switch {
	case !ok && s.list.Filter() != "":
		name = s.list.Filter() // who is not registered may be a subscriber
	case !ok:
		off = "no user is selected"
	}
	keys := []view.Key{
		{On: []string{"enter"}, Help: "details", Hint: true, Off: off, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{view.Open{Screen: NewUser(name, s.ladder)}}
		}},
	}
	if s.worker == "" && !c.NoCluster {
		keys = append(keys, view.Key{On: []string{"W"}, Help: "by worker", Hint: true, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{view.Open{Screen: newWorkers(s.ladder), Modal: true}}
		}})
	}
	if keys = append(keys, deregisterKey(s, r.Identity, false)); !c.NoCluster {
		keys = append(keys, deregisterKey(s, r.Identity, true))
	}
	return append(keys, s.listKeys(c)...)
}

// Update folds what comes.
func (s Users) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	var asks []view.Ask
	s.list, asks = s.list.Update(c, 0, c.Height, m)
	next, more := s.updateDetail(c, m)
	return next, append(asks, more...)
}

func (s Users) listKeys(c *view.Context) []view.Key {
	keys := s.list.Keys(c, c.Height, func(l view.Window[api.Registration]) view.Screen { s.list = l; return s })
	return view.AfterKeys(keys, func(s Users) (view.Screen, []view.Ask) { return s.updateDetail(c, nil) })
}

func (s Users) updateDetail(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	row, _ := s.list.Chosen(c)
	var asks []view.Ask
	s.selection, asks = selectUser(c, s.selection, m, row.Identity)
	return s, asks
}

// View draws the list.
func (s Users) View(c *view.Context, w, h int) []string {
	if s.worker == "" {
		s.list.About, s.list.Counted = strconv.Itoa(c.Status.Users)+" registered", true
	}
	if c.NoCluster {
		s.list.Columns = append(s.list.Columns[:3:3], draw.Column{Title: "PN"}, draw.Column{Title: "OWNER"})
	}
	return s.list.View(c, w, h)
}

// workers is the choice of a worker that has users.
type workers struct {
	list   view.List
	ladder Ladder
}

func newWorkers(l Ladder) workers {
	return workers{view.List{Sort: -1, Columns: []draw.Column{{Title: "WORKER"}, {Title: "KIND", Spare: 1}, {Title: "NODE", Spare: 2}, {Title: "USERS", Right: true}}}, l}
}

func (workers) Title() string  { return "select a worker" }
func (s workers) Typing() bool { return s.list.Typing() }

func (workers) items(c *view.Context) []view.Item {
	var out []view.Item
	for _, w := range c.Status.Workers {
		if w.Kind == "p-cscf" || w.Kind == "s-cscf" { // the two columns of the list of users
			out = append(out, view.Item{ID: w.ID, Cells: []draw.Cell{draw.Text(w.ID), draw.Text(w.Kind), draw.Text(w.Node), figure(w.Users)}, Order: []float64{3: float64(w.Users)}})
		}
	}
	return out
}

func (s workers) Keys(c *view.Context) []view.Key {
	items := s.items(c)
	id, off := s.list.Chosen(items), ""
	if id == "" {
		off = "no worker is selected"
	}
	return append([]view.Key{{On: []string{"enter"}, Help: "show users", Hint: true, Off: off, Do: func() (view.Screen, []view.Ask) {
		return s, []view.Ask{view.Close{}, view.Open{Screen: UsersOf(id, s.ladder)}}
	}}}, s.list.Keys(items, c.Height, func(l view.List) view.Screen { s.list = l; return s })...)
}

func (s workers) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	s.list = s.list.Update(s.items(c), 0, c.Height, m)
	return s, nil
}

func (s workers) View(c *view.Context, w, h int) []string { return s.list.View(s.items(c), w, h) }
