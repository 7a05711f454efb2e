// Package preview is the dialog that shows what the import of a file would change, and
// then imports it.
//
// It knows no format: a Plan has the lines and the function that stores. Nothing is
// stored before the button is pressed, and an error stays in the dialog.
package preview

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/export"
	"bellwether/tui/view"
)

// Within is the time that a dry run or an import may take.
const Within = 10 * time.Minute

// Step is a part of an import. It tells its progress as a fmt.Stringer.
type Step[T any] func(ctx context.Context, c *api.Client, tell func(any)) (T, error)

func (s Step[T]) call(name string, changes api.Role) []view.Ask {
	return []view.Ask{view.Call{Name: name, Changes: changes, Within: Within, Do: func(ctx context.Context, c *api.Client, tell func(any)) (any, error) {
		return s(ctx, c, tell)
	}}}
}

// Plan is the outcome of a dry run.
type Plan struct {
	Summary string
	Rows    []view.Item  // a line of the file, and a fault, a warning or a change
	Store   Step[string] // returns what it did; nil if the file has faults
}

// OpenFile opens a file that somebody names. Its error is an *fs.PathError.
func OpenFile(name string) (*os.File, error) {
	name = export.Path(name)
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() { // a pipe would keep us waiting
		return nil, &fs.PathError{Op: "open", Path: name, Err: errors.New("not a regular file")}
	}
	return os.Open(name)
}

// Screen is the dialog (view.Screen).
type Screen struct {
	file   string
	plan   Plan
	dryRun Step[Plan] // until it is started
	list   view.List
	at     int    // the chosen button
	busy   string // how far a step is
	err    error
}

// New shows a plan.
func New(file string, plan Plan) Screen {
	return Screen{file: file, plan: plan, list: view.List{Fixed: true, Sort: -1, Columns: []draw.Column{{Title: "LINE", Right: true}, {Title: "WHAT"}}}}
}

// After shows the progress of a dry run, and then its plan.
func After(file string, dryRun Step[Plan]) Screen {
	p := New(file, Plan{})
	p.dryRun, p.busy = dryRun, "Reading the file"
	return p
}

// Title names the file.
func (p Screen) Title() string { return draw.Clean("import " + filepath.Base(p.file)) }

// above is what the file comes to.
func (p Screen) above(w int) (out []string) {
	add := func(s draw.Style, text string) {
		for _, l := range draw.Wrap(draw.Clean(text), w) {
			out = append(out, s.In(l))
		}
	}
	switch {
	case p.plan.Store != nil:
		add(draw.Normal, "After the import: "+p.plan.Summary+".")
	case len(p.plan.Rows) > 0:
		add(draw.Bad, "Nothing can be imported: correct these lines, go back with esc and read the file again.")
	}
	switch {
	case p.busy != "":
		add(draw.Strong, p.busy+" ...")
	case p.err != nil:
		add(draw.Bad, p.err.Error())
	}
	return append(out, "")
}

// buttons are Cancel and the one that sends, where there is something to send.
func (p Screen) buttons() view.Buttons {
	closes := view.Key{Help: "cancel", Do: func() (view.Screen, []view.Ask) { return p, []view.Ask{view.Close{}} }}
	if p.plan.Store == nil {
		closes.Help = "close"
		return view.Buttons{Keys: []view.Key{closes}}
	}
	sends := view.Key{Help: "import", Role: api.Administrator, Do: func() (view.Screen, []view.Ask) {
		p.busy, p.err = "Waiting for the node", nil
		return p, p.plan.Store.call("import", api.Administrator)
	}}
	if p.busy != "" {
		sends.Off = "the import is in progress"
	}
	return view.Buttons{Keys: []view.Key{closes, sends}, At: p.at}
}

func (p Screen) choose(at int) view.Screen { p.at = at; return p }

// Keys are those of the buttons and of the list.
func (p Screen) Keys(c *view.Context) []view.Key {
	return append(p.buttons().Press(p.choose), p.list.Keys(p.plan.Rows, p.room(c), func(l view.List) view.Screen { p.list = l; return p })...)
}

// room is how many lines there are for the list.
func (p Screen) room(c *view.Context) int { return c.Height - len(p.above(c.Width)) - 2 }

// Update starts the dry run, and takes the node's answers.
func (p Screen) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	switch m := m.(type) {
	case view.Opened:
		if dryRun := p.dryRun; dryRun != nil {
			p.dryRun = nil
			return p, dryRun.call("dry run", "")
		}
	case view.Answer:
		return p.answered(m)
	case view.Click:
		if next, asks := p.buttons().Click(p.View(c, c.Width, c.Height), m, p.choose); len(asks) > 0 {
			return next, asks
		}
	}
	p.list = p.list.Update(p.plan.Rows, len(p.above(c.Width)), p.room(c), m)
	return p, nil
}

func (p Screen) answered(a view.Answer) (view.Screen, []view.Ask) {
	if p.busy, p.err = "", a.Err; a.Err != nil {
		return p, nil
	}
	switch value := a.Value.(type) {
	case fmt.Stringer:
		p.busy = "The import has " + value.String()
	case Plan:
		p.plan = value
	case string:
		return p, []view.Ask{view.Close{}, view.Say{Text: value}}
	}
	return p, nil
}

// View draws the counts, the lines and the buttons.
func (p Screen) View(_ *view.Context, w, h int) []string {
	lines := p.above(w)
	lines = append(lines, p.list.View(p.plan.Rows, w, h-len(lines)-2)...)
	return draw.Crop(append(lines, "", p.buttons().Line()), w, h)
}
