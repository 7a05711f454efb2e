// Package criteria is the screen of the initial filter criteria, of all owners or of one.
//
// It evaluates and validates nothing; the node does.
//
// Nothing is removed or imported without a question that begins at Cancel, and no file is
// replaced. While the node fails, the last list stays, with the error.
package criteria

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// ticksPerPoll spaces the queries, because the node resolves the servers' names for each.
const ticksPerPoll = 5

// Screen lists criteria (view.Screen).
type Screen struct {
	owner  api.IFCOwner
	reader view.Reader[api.IFCList]
	list   view.List
	ticks  int
}

// New returns the screen of the criteria that apply to an owner; of all for the zero owner.
func New(owner api.IFCOwner) Screen {
	return Screen{owner: owner, list: view.List{Sort: -1, Columns: []draw.Column{
		{Title: "OWNER", Least: 12, Max: 32}, {Title: "PRIORITY", Right: true}, {Title: "SERVER", Least: 16, Max: 36}, {Title: "TRIGGER", Least: 16, Spare: 1},
	}}}
}

// Key opens a user's criteria from another screen, and without a user all criteria.
func Key(from view.Screen, user string) view.Key {
	var owner api.IFCOwner
	if user != "" {
		owner = api.IFCOwner{Kind: api.IFCOfUser, Name: user}
	}
	return view.Key{On: []string{"f"}, Help: "filter criteria", Hint: true, Do: func() (view.Screen, []view.Ask) {
		return from, []view.Ask{view.Open{Screen: New(owner)}}
	}}
}

// Title names the owner.
func (s Screen) Title() string {
	if s.owner.Kind == "" {
		return "filter criteria"
	}
	return "criteria of " + draw.Cut(draw.Clean(s.owner.String()), 30)
}

// Command shows the same.
func (s Screen) Command() string { return "bellwether ifc list" + s.owner.Flag() }

// Typing reports whether the filter is being written.
func (s Screen) Typing() bool { return s.list.Typing() }

// row is a criterion, or an owner's use of a shared set.
type row struct {
	api.IFC
	set *int
}

func (s Screen) rows() (rows []row, items []view.Item) {
	seen := map[string]int{}
	add := func(r row, priority string, server draw.Cell) {
		id := r.Owner.Flag() + " " + priority + " " + server.Text
		seen[id]++
		rows, items = append(rows, r), append(items, view.Item{
			ID: fmt.Sprint(id, " ", seen[id]), Order: []float64{1: float64(r.Priority)},
			Cells: []draw.Cell{draw.Text(r.Owner.String()), draw.Text(priority), server, draw.Text(r.Condition())},
		})
	}
	for _, c := range s.reader.Value.Criteria {
		add(row{IFC: c}, strconv.Itoa(c.Priority), draw.Text(c.Server))
	}
	for _, p := range s.reader.Value.Profiles {
		for _, n := range p.SharedSets {
			add(row{api.IFC{Owner: p.Owner}, &n}, "", draw.Cell{Text: fmt.Sprint("uses set ", n), Style: draw.Dim})
		}
	}
	return rows, items
}

func (s Screen) selected() (row, bool) {
	rows, items := s.rows()
	id := s.list.Chosen(items)
	if i := slices.IndexFunc(items, func(item view.Item) bool { return item.ID == id }); i >= 0 {
		return rows[i], true
	}
	return row{}, false
}

// Keys open the forms.
func (s Screen) Keys(c *view.Context) []view.Key {
	r, ok := s.selected()
	owner, unselected := s.owner, ""
	if !ok {
		unselected = "no criterion is selected"
	} else if owner.Kind == "" {
		owner = r.Owner
	}
	key := func(on, help string, role api.Role, off string, spec form.Spec) view.Key {
		return view.Key{On: []string{on}, Help: help, Hint: true, Role: role, Off: off, Do: func() (view.Screen, []view.Ask) {
			return s, []view.Ask{view.Open{Screen: form.New(spec), Modal: true}}
		}}
	}
	keys := []view.Key{
		key("a", "add", api.Administrator, "", addForm(s.owner)),
		key("d", "remove", api.Administrator, unselected, removeForm(r)),
		key("c", "check", "", "", checkForm(owner, c.NoFiles == "")),
		key("A", "use a set", api.Administrator, "", useSetForm(s.owner)),
		key("i", "import", api.Administrator, c.NoFiles, importForm(s.owner)),
		key("x", "export", "", c.NoFiles, exportForm(owner)),
	}
	if s.owner.Kind != "" {
		all := Key(s, "")
		all.Help = "all owners"
		keys = append(keys, all)
	}
	_, items := s.rows()
	return append(keys, s.list.Keys(items, c.Height-len(s.head(c.Width, c.Height)), func(l view.List) view.Screen { s.list = l; return s })...)
}

// Update reads the criteria, and moves in the list.
func (s Screen) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	if _, tick := m.(view.Tick); tick {
		if s.ticks++; s.ticks%ticksPerPoll != 0 {
			return s, nil
		}
	}
	var asks []view.Ask
	owner := s.owner
	s.reader, asks = s.reader.Poll(c, m, func(ctx context.Context, c *api.Client) (api.IFCList, error) { return c.IFCs(ctx, owner, "") })
	_, items := s.rows()
	above := len(s.head(c.Width, c.Height))
	s.list = s.list.Update(items, above, c.Height-above, m)
	return s, asks
}

func (s Screen) head(w, h int) []string {
	lines, list := s.reader.State(w), s.reader.Value
	if list.Next != "" {
		lines = append(lines, draw.Paragraph(draw.Dim, "These are the first owners. Press f on a subscriber for that user's criteria.", w)...)
	}
	if s.reader.Read && len(list.Criteria) == 0 {
		lines = append(lines, draw.Paragraph(draw.Dim, "No criteria. A criterion sends matching requests to an application server.", w)...)
	}
	return draw.Crop(append(lines, warningLines(list.Warnings, w)...), w, h/2)
}

func warningLines(warnings []string, w int) (lines []string) {
	for _, text := range warnings {
		lines = append(lines, draw.Paragraph(draw.Warn, "Warning: "+text, w)...)
	}
	return lines
}

// View draws the warnings above the list.
func (s Screen) View(_ *view.Context, w, h int) []string {
	lines := s.head(w, h)
	if _, items := s.rows(); len(items) > 0 {
		lines = append(lines, s.list.View(items, w, h-len(lines))...)
	}
	return draw.Crop(lines, w, h)
}

// Detail describes the selected criterion.
func (s Screen) Detail(_ *view.Context, w, h int) (string, []string) {
	r, ok := s.selected()
	if !ok {
		return "", nil
	}
	var identities, includes []string
	for _, p := range s.reader.Value.Profiles {
		if p.Owner == r.Owner {
			identities = p.Identities
		}
	}
	if r.IncludeRegisterRequest {
		includes = append(includes, "REGISTER request")
	}
	if r.IncludeRegisterResponse {
		includes = append(includes, "REGISTER response")
	}
	return r.title(), draw.Crop(view.Properties(w,
		view.Prop("Owner", r.Owner.String()), view.Prop("Identities", strings.Join(identities, " ")),
		view.Prop("Trigger", r.Condition()), view.Prop("Server", r.Server), view.Prop("On failure", r.DefaultHandling),
		view.Prop("Service info", r.ServiceInfo), view.Prop("Includes", strings.Join(includes, ", "))), w, h)
}

func (r row) title() string {
	if r.set != nil {
		return fmt.Sprint("set ", *r.set)
	}
	return fmt.Sprint("criterion ", r.Priority)
}
