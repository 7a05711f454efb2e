// Package routefile reads routes from a table in CSV or .xlsx, in which a row names the columns.
//
// It does not check the routes against the cluster. Price lists and spreadsheets drop the
// +, so digits are an international prefix unless they follow "ext". What can be read in two
// ways is refused. Reading stops at the first fault or at the limit, and the error names the line.
package routefile

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/sheet"
	"bellwether/controller/state"
)

// File is the content of a text, or of all worksheets with routes.
type File struct {
	api.RouteImport
	Warnings []string
}

// progressEvery is the number of routes between two reports.
const progressEvery = 50_000

var errTooMany = fmt.Errorf("the file has more than %d routes, which is all that a cluster holds; use fewer and shorter prefixes", state.MaxRoutes)

// Read reads at most api.MaxRouteBytes. Rows without a target get the trunk.
func Read(r io.Reader, trunk string, progress func(api.RouteProgress)) (File, error) {
	in, err := sheet.Read(r, api.MaxRouteBytes)
	if errors.Is(err, sheet.ErrTooManyRows) {
		return File{}, api.Errorf(api.Invalid, "%v", errTooMany)
	} else if err != nil {
		return File{}, err
	}
	f := reader{trunk: trunk, progress: progress}
	headers, best := format.Headers(in)
	for _, h := range headers {
		if len(headers) > 1 {
			f.worksheet = h.Table.Worksheet
		}
		if h.Has(format.Keys...) {
			if line, err := f.table(&h); err != nil {
				return File{}, api.Errorf(api.Invalid, "%s: %v", api.Place(f.worksheet, line), err)
			}
		} else if !h.Empty {
			f.warnings.Add("unread", 0, "the worksheet %.40q is not imported: it has no column prefix", f.worksheet)
		}
	}
	if len(f.Routes) == 0 {
		return File{}, noRoutes(&best)
	}
	for _, name := range in.Hidden {
		f.warnings.Add("unread", 0, "the worksheet %.40q is not imported: it is hidden", name)
	}
	if len(f.Worksheets) > 1 {
		for _, w := range f.Worksheets {
			f.warnings.Add("worksheets", 0, "the worksheet %.40q gives %d of the routes", w.Name, w.Routes)
		}
	}
	for _, w := range f.warnings {
		f.Warnings = append(f.Warnings, w.String())
	}
	return f.File, nil
}

func noRoutes(h *header) error {
	const advice = "name the columns in the first row, such as prefix,trunk,priority"
	switch {
	case h.Has(format.Keys...):
		return fmt.Errorf("the file has no routes below the column names of line %d", h.Line)
	case len(h.Names) == 0:
		return errors.New("the file has no routes; " + advice)
	}
	return fmt.Errorf("the file has no column prefix: line %d has %s; %s", h.Line, h.List(func(i int) bool { return h.Names[i] != "" }), advice)
}

type reader struct {
	File
	trunk     string
	progress  func(api.RouteProgress)
	worksheet string // that is being read; "" unless there are several
	warnings  api.ImportWarnings
}

// table adds the routes below a header, or returns its first fault.
func (f *reader) table(h *header) (line int, _ error) {
	t, err := newTable(h)
	if err != nil {
		return h.Line, err
	}
	body, before := h.Body(), len(f.Routes)
	widest, widestLine, titled := 0, 0, false
	for kind, row := range body.Rows {
		switch {
		case kind == sheet.Title && t.looksLikeRoute(row.Cells):
			err = fmt.Errorf("this route is above the column names of line %d; move that line to the top", h.Line)
		case kind == sheet.Title && titled:
		case kind == sheet.Title:
			titled = true
			f.warnings.Add("title", row.Line, "%s: skipped, like everything above the column names of line %d", api.Place(f.worksheet, row.Line), h.Line)
		case row.SpansRows && len(h.Names) > 1:
			err = errors.New("a quoted cell encloses other rows; remove the stray quote")
		case kind != sheet.Record, isRemark(row.Cells):
			f.warnings.Add("skipped", row.Line, "%s: skipped: a comment, a total or a note", api.Place(f.worksheet, row.Line))
		case row.Err != nil:
			err = row.Err
		default:
			if err = f.add(t, row); len(row.Cells) > widest {
				widest, widestLine = len(row.Cells), row.Line
			}
		}
		if err != nil {
			return row.Line, err
		}
	}
	if err := body.Shifted(widest); err != nil {
		return widestLine, err
	}
	f.describe(t, body)
	if f.worksheet != "" {
		f.Worksheets = append(f.Worksheets, api.Worksheet{Name: f.worksheet, Routes: len(f.Routes) - before})
	}
	return h.Line, t.prefix.check()
}

// describe warns of what was not read as it stands.
func (f *reader) describe(t *table, body *sheet.Body[column]) {
	if ignored := t.List(func(i int) bool { return t.columns[i] == unknown && body.Unknown(i) || t.prefix.ignores(i) }); ignored != "" {
		f.warnings.Add("columns", t.Line, "ignored columns: %s", ignored)
	}
	if t.prefix.joined > 0 {
		f.warnings.Add("joined", t.Line, "each prefix is the column %s followed by %s", t.Heading(t.prefix.head), t.Heading(t.prefix.tail))
	}
	if body.Repeated > 0 {
		f.warnings.Add("repeated", body.Repeated, "%s: skipped: the column names again", api.Place(f.worksheet, body.Repeated))
	}
}

// isRemark finds the comments and totals that have something in the column of the prefix.
func isRemark(cells []sheet.Cell) bool {
	i := slices.IndexFunc(cells, func(c sheet.Cell) bool { return c.Text != "" })
	return i >= 0 && (strings.HasPrefix(cells[i].Text, "# ") || sheet.IsTotal(cells[i].Text))
}

// add adds a route for each prefix of a row.
func (f *reader) add(t *table, row sheet.Row) error {
	route, err := t.route(row)
	if err != nil {
		return err
	}
	if route.Target() == "" {
		route.Trunk = f.trunk
	}
	incoming := route.Incoming || route.FromTrunk != "" || len(route.Users) > 0 || route.Voicemail != "" || route.Subscribers
	return t.prefix.each(t.values, incoming, func(match string) error {
		if len(f.Routes) == state.MaxRoutes {
			return errTooMany
		}
		if len(f.Routes) == cap(f.Routes) { // append grows by a quarter, and would copy much more
			f.Routes = slices.Grow(f.Routes, min(len(f.Routes), state.MaxRoutes-len(f.Routes)))
		}
		route.Match = match
		if f.Routes = append(f.Routes, route); len(f.Routes)%progressEvery == 0 {
			f.progress(api.RouteProgress{Phase: api.RoutesRead, Done: len(f.Routes)})
		}
		return nil
	})
}
