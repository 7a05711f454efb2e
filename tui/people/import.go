package people

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

const importIn = 5 * time.Minute

// batch is what a file holds.
type batch struct {
	file   string
	all    []api.SubscriberUpdate
	faults []string        // nothing can be imported where there are some
	plan   api.MergeResult // of a dry run
	rows   []view.Item
}

// choose is the form that names a file.
func choose() form.Form {
	const file = "file"
	return form.New(form.Spec{
		Title: "import subscribers", Verb: "preview", Within: importIn,
		Note: "A CSV or .xlsx file with a header row: impi or imsi, impus, password, k and opc. A preview is shown before anything is stored.",
		Fields: []form.Field{
			{Name: file, Label: "File", Hint: "subscribers.csv"},
			{Name: stored, Label: "Passwords as", Value: both, Choice: []string{both, onlyMD5, onlySHA256}},
		},
		Check: func(v form.Values) map[string]string {
			if strings.TrimSpace(v[file]) == "" {
				return map[string]string{file: "enter a file name"}
			}
			return nil
		},
		Send: func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
			b, err := open(ctx, c, strings.TrimSpace(v[file]), algorithms(v[stored]))
			b.rows = b.lines()
			var wrong *fs.PathError
			if errors.As(err, &wrong) {
				return nil, form.Fault{Field: file, Text: wrong.Err.Error()}
			}
			return b, err
		},
		Done: func(result any) []view.Ask {
			b := result.(batch)
			shows := view.Open{Screen: newPreview(b), Modal: true}
			if len(b.faults) > 0 { // he comes back when they are mended
				return []view.Ask{shows}
			}
			return []view.Ask{view.Close{}, shows}
		},
	})
}

// open reads a file and asks the node what it would change.
func open(ctx context.Context, c *api.Client, name string, keep provisioning.Algorithms) (batch, error) {
	b := batch{file: name}
	if rest, ok := strings.CutPrefix(name, "~/"); ok {
		if home, err := os.UserHomeDir(); err == nil {
			name = filepath.Join(home, rest)
		}
	}
	info, err := os.Stat(name)
	if err != nil {
		return b, err
	}
	if !info.Mode().IsRegular() { // a pipe would keep us waiting
		return b, &fs.PathError{Op: "open", Path: name, Err: errors.New("not a regular file")}
	}
	f, err := os.Open(name)
	if err != nil {
		return b, err
	}
	defer f.Close()
	st, err := c.Status(ctx)
	if err != nil {
		return b, err
	}
	file, err := provisioning.Read("line", f, st.Domain, keep)
	var faults provisioning.Faults
	if errors.As(err, &faults) {
		b.faults = faults
		return b, nil
	}
	if err != nil {
		return b, err
	}
	b.all = file.Updates
	b.plan, err = c.MergeSubscribers(ctx, b.all, true, nil)
	b.plan.Warnings = file.Warnings.With(b.plan.Warnings)
	if e, ok := errors.AsType[*api.Error](err); ok && strings.HasPrefix(e.Message, "line ") {
		b.faults = []string{"line:" + strings.TrimPrefix(e.Error(), "line ")}
		return b, nil
	}
	return b, err
}

// lines are the faults, the warnings and the changes.
func (b batch) lines() []view.Item {
	var out []view.Item
	for i, text := range b.faults {
		line, what, ok := strings.Cut(strings.TrimPrefix(text, "line:"), ": ")
		if !ok || strings.HasPrefix(text, "line: ") {
			line, what = "", strings.TrimPrefix(text, "line: ")
		}
		out = append(out, view.Item{ID: fmt.Sprint(i), Cells: []draw.Cell{draw.Text(line), {Text: what, Style: draw.Bad}}})
	}
	for i, w := range b.plan.Warnings {
		out = append(out, view.Item{ID: fmt.Sprint("warning ", i), Cells: []draw.Cell{figure(w.Line), {Text: w.String(), Style: draw.Warn}}})
	}
	for _, c := range b.plan.Changes {
		what := draw.Text(c.IMPI + "  " + c.What)
		if !c.Added {
			what = draw.Cell{Text: "UPDATES " + what.Text, Style: draw.Warn}
		}
		out = append(out, view.Item{ID: c.IMPI, Cells: []draw.Cell{figure(c.Line), what}})
	}
	if more := b.plan.Added + b.plan.Updated() - len(b.plan.Changes); more > 0 {
		out = append(out, view.Item{ID: "more", Cells: []draw.Cell{{}, draw.Text(fmt.Sprintf("and %d more", more))}})
	}
	return out
}

// preview shows what is in a file, and sends it.
type preview struct {
	batch
	list    view.List
	at      int // the chosen button
	sending bool
	done    api.MergeProgress
	err     error
}

func newPreview(b batch) preview {
	return preview{batch: b, list: view.List{Fixed: true, Sort: -1, Columns: []draw.Column{{Title: "LINE", Right: true}, {Title: "WHAT"}}}}
}

// Title names the file.
func (p preview) Title() string { return draw.Clean("import " + filepath.Base(p.file)) }

// above is what the file comes to.
func (p preview) above(w int) []string {
	text, style := "", draw.Normal
	switch {
	case len(p.faults) > 0:
		text, style = "Nothing can be imported: correct these lines, go back with esc and read the file again.", draw.Bad
	default:
		text = "After the import: " + p.plan.Summary() + "."
	}
	var out []string
	add := func(s draw.Style, text string) {
		for _, l := range draw.Wrap(draw.Clean(text), w) {
			out = append(out, s.In(l))
		}
	}
	add(style, text)
	switch {
	case p.sending && p.done.Total > 0:
		add(draw.Strong, "The node has "+p.done.String()+" ...")
	case p.sending:
		add(draw.Strong, "Waiting for the node ...")
	case p.err != nil:
		add(draw.Bad, p.err.Error())
	}
	return append(out, "")
}

// buttons are Cancel and the one that sends, where there is something to send.
func (p preview) buttons() view.Buttons {
	closes := view.Key{Help: "cancel", Do: func() (view.Screen, []view.Ask) { return p, []view.Ask{view.Close{}} }}
	if len(p.faults) > 0 {
		closes.Help = "close"
		return view.Buttons{Keys: []view.Key{closes}}
	}
	sends := view.Key{Help: "import", Role: api.Administrator, Do: func() (view.Screen, []view.Ask) {
		all := p.all
		p.sending, p.done, p.err = true, api.MergeProgress{}, nil
		return p, []view.Ask{view.Call{Name: "import", Changes: api.Administrator, Within: importIn, Do: func(ctx context.Context, c *api.Client, tell func(any)) (any, error) {
			return c.MergeSubscribers(ctx, all, false, func(done api.MergeProgress) { tell(done) })
		}}}
	}}
	if p.sending {
		sends.Off = "the import is in progress"
	}
	return view.Buttons{Keys: []view.Key{closes, sends}, At: p.at}
}

func (p preview) choose(at int) view.Screen { p.at = at; return p }

// Keys are those of the buttons and of the list.
func (p preview) Keys(c *view.Context) []view.Key {
	return append(p.buttons().Press(p.choose), p.list.Keys(p.rows, p.room(c), func(l view.List) view.Screen { p.list = l; return p })...)
}

// room is how many lines there are for the list.
func (p preview) room(c *view.Context) int { return c.Height - len(p.above(c.Width)) - 2 }

// Update takes the node's answer.
func (p preview) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	if a, ok := m.(view.Answer); ok {
		if a.More {
			p.done = a.Value.(api.MergeProgress)
			return p, nil
		}
		p.sending, p.err = false, a.Err
		if a.Err != nil {
			return p, nil
		}
		return p, []view.Ask{view.Close{}, view.Say{Text: a.Value.(api.MergeResult).Summary()}}
	}
	if click, ok := m.(view.Click); ok {
		if next, asks := p.buttons().Click(p.View(c, c.Width, c.Height), click, p.choose); len(asks) > 0 {
			return next, asks
		}
	}
	p.list = p.list.Update(p.rows, len(p.above(c.Width)), p.room(c), m)
	return p, nil
}

// View draws the counts, the lines and the buttons.
func (p preview) View(_ *view.Context, w, h int) []string {
	lines := p.above(w)
	lines = append(lines, p.list.View(p.rows, w, h-len(lines)-2)...)
	return draw.Crop(append(lines, "", p.buttons().Line()), w, h)
}
