package people

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/preview"
	"bellwether/tui/view"
)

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
	const file, overwrite = "file", "overwrite"
	return form.New(form.Spec{
		Title: "import subscribers", Verb: "preview", Within: preview.Within,
		Note: "A CSV or .xlsx file with a header row: impi or imsi, impus, password, k and opc. A preview is shown before anything is stored.",
		Fields: []form.Field{
			{Name: file, Label: "File", Hint: "subscribers.csv"},
			{Name: stored, Label: "Passwords as", Value: both, Choice: []string{both, onlyMD5, onlySHA256}},
			{Name: overwrite, Label: "Overwrite", Hint: "settings of existing users, such as class; or all"},
		},
		Check: func(v form.Values) map[string]string {
			if strings.TrimSpace(v[file]) == "" {
				return map[string]string{file: "enter a file name"}
			}
			if _, err := api.ParseOverwrite(v[overwrite]); err != nil {
				return map[string]string{overwrite: err.Error()}
			}
			return nil
		},
		Send: func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
			settings, _ := api.ParseOverwrite(v[overwrite]) // Check has read them
			b, err := open(ctx, c, strings.TrimSpace(v[file]), algorithms(v[stored]), settings)
			b.rows = b.lines()
			var wrong *fs.PathError
			if errors.As(err, &wrong) {
				return nil, form.Fault{Field: file, Text: wrong.Err.Error()}
			}
			return b, err
		},
		Done: func(result any) []view.Ask {
			b := result.(batch)
			shows := view.Open{Screen: b.preview(), Modal: true}
			if len(b.faults) > 0 { // he comes back when they are mended
				return []view.Ask{shows}
			}
			return []view.Ask{view.Close{}, shows}
		},
	})
}

// open reads a file and asks the node what it would change.
func open(ctx context.Context, c *api.Client, name string, keep provisioning.Algorithms, overwrite []string) (batch, error) {
	b := batch{file: name}
	f, err := preview.OpenFile(name)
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
	for i := range b.all {
		b.all[i].Overwrite = overwrite
	}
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
	for _, k := range b.plan.Kept {
		out = append(out, view.Item{ID: "kept " + k.Setting, Cells: []draw.Cell{{}, draw.Text("kept as stored: " + k.String())}})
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

// preview shows what is in the file, and sends it.
func (b batch) preview() preview.Screen {
	plan := preview.Plan{Summary: b.plan.Summary(), Rows: b.rows}
	if len(b.faults) == 0 {
		plan.Store = func(ctx context.Context, c *api.Client, tell func(any)) (string, error) {
			result, err := c.MergeSubscribers(ctx, b.all, false, func(done api.MergeProgress) { tell(done) })
			return result.Summary(), err
		}
	}
	return preview.New(b.file, plan)
}
