package trunks

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/backend/trunking/routefile"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/preview"
	"bellwether/tui/view"
)

// importForm names a file of routes, and opens its preview.
func importForm() form.Spec {
	return form.Spec{
		Title: "import routes", Verb: "preview", Check: requiring("file"),
		Note: "A CSV or .xlsx file with a column prefix. To replace is to remove the other public prefixes of the file's trunks.",
		Fields: []form.Field{
			{Name: "file", Label: "File", Hint: "prices.csv"},
			{Name: "trunk", Label: "Trunk", Hint: "for rows without a target"},
			{Name: "replace", Label: "Replace", Value: "no", Choice: []string{"no", "yes"}},
		},
		Send: func(_ context.Context, _ *api.Client, fields form.Values) (any, error) {
			v := values(fields)
			f, err := preview.OpenFile(v.text("file"))
			if err != nil {
				return nil, form.Fault{Field: "file", Text: err.Error()}
			}
			return view.Open{Screen: preview.After(v.text("file"), v.dryRun), Modal: true}, f.Close()
		},
		Done: func(open any) []view.Ask { return []view.Ask{view.Close{}, open} },
	}
}

// dryRun reads the file and asks the node what it would change.
func (v values) dryRun(ctx context.Context, c *api.Client, tell func(any)) (plan preview.Plan, _ error) {
	f, err := preview.OpenFile(v.text("file"))
	if err != nil {
		return plan, err
	}
	defer func() { _ = f.Close() }() // it is only read
	file, err := routefile.Read(f, v.text("trunk"), func(p api.RouteProgress) { tell(p) })
	if err != nil {
		return plan, err
	}
	send := func(ctx context.Context, c *api.Client, tell func(any), dryRun bool) (api.RouteImportResult, error) {
		in := file.RouteImport
		in.Replace, in.DryRun = v["replace"] == "yes", dryRun
		return c.ImportRoutes(ctx, in, func(p api.RouteProgress) { tell(p) })
	}
	result, err := send(ctx, c, tell, true)
	return preview.Plan{
		Summary: strings.TrimPrefix(result.Text, "dry run: "),
		Rows:    previewRows(append(file.Warnings, result.Warnings...), result.Changes),
		Store: func(ctx context.Context, c *api.Client, tell func(any)) (string, error) {
			result, err := send(ctx, c, tell, false)
			return result.Text, err
		},
	}, err
}

func previewRows(warnings []string, changes []api.RouteDiff) (rows []view.Item) {
	add := func(line int, style draw.Style, text string) {
		rows = append(rows, view.Item{ID: strconv.Itoa(len(rows)), Cells: []draw.Cell{draw.Text(when(line > 0, strconv.Itoa(line))), {Text: text, Style: style}}})
	}
	for _, w := range warnings {
		add(0, draw.Warn, w)
	}
	for _, d := range changes {
		style := draw.Warn
		if d.Action == "add" {
			style = draw.Normal
		}
		for _, r := range d.Routes {
			add(r.Line, style, fmt.Sprintf("%s %s %s: %s, priority %d", d.Action, r.Direction(), r.Match, r.Target(), *r.Priority)+when(r.Options() != "", ", "+r.Options()))
		}
		if more := d.Total - len(d.Routes); more > 0 {
			add(0, style, fmt.Sprintf("and %d more to %s", more, d.Action))
		}
	}
	return rows
}
