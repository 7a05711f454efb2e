package criteria

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

func checkForm(owner api.IFCOwner, files bool) form.Spec {
	hint := "INVITE sip:bob@example.org"
	if files {
		hint += ", or a file"
	}
	return form.Spec{
		Title: "check a request", Verb: "check", Note: "Shows which criteria match. Nothing is sent.",
		Fields: ownerFields(owner,
			form.Field{Name: "request", Label: "Request", Hint: hint},
			form.Field{Name: "case", Label: "Session case", Hint: "by the request; such as term-unregistered"}),
		Check: requiring("request", "enter a method and a URI"),
		Send: func(ctx context.Context, c *api.Client, v form.Values) (_ any, err error) {
			q := api.IFCQuery{Owner: ownerOf(v), Request: []byte(v["request"]), Case: strings.TrimSpace(v["case"])}
			if files && !strings.Contains(v["request"], ":") {
				if q.Request, err = readFile(v, "request"); err != nil {
					return nil, err
				}
			}
			check, err := c.CheckIFC(ctx, q)
			return view.Open{Screen: newResults(check)}, err
		},
		Done: func(open any) []view.Ask { return []view.Ask{view.Close{}, open} },
	}
}

// results is the screen of a check.
type results struct {
	check api.IFCCheck
	items []view.Item
	list  view.List
}

func newResults(check api.IFCCheck) results {
	s := results{check: check, list: view.List{Sort: -1, Fixed: true, Columns: []draw.Column{{Title: "RESULT"}, {Title: "CRITERION", Least: 20}}}}
	add := func(cells ...draw.Cell) {
		s.items = append(s.items, view.Item{ID: strconv.Itoa(len(s.items)), Cells: cells})
	}
	for _, r := range check.Results {
		verdict := draw.Cell{Text: "no match", Style: draw.Dim}
		if r.Matches {
			verdict = draw.Cell{Text: "● match", Style: draw.Good}
		}
		add(verdict, draw.Cell{Text: strconv.Itoa(r.Priority) + " of " + r.Owner.String() + " -> " + r.Server, Style: draw.Strong})
		add(draw.Text(" "), draw.Text(r.Condition()))
		for _, f := range r.Findings {
			finding := draw.Cell{Text: "  no   " + f.String(), Style: draw.Dim}
			if f.Holds {
				finding = draw.Cell{Text: "  yes  " + f.String(), Style: draw.Good}
			}
			add(draw.Text(" "), finding)
		}
	}
	return s
}

func (results) Title() string { return "check" }

func (s results) head(w, h int) []string {
	title := draw.Paragraph(draw.Normal, s.check.Request+" as "+s.check.Case, w)
	return draw.Crop(slices.Concat(title, warningLines(s.check.Warnings, w), []string{""}), w, h/2)
}

func (s results) Keys(c *view.Context) []view.Key {
	return s.list.Keys(s.items, c.Height-len(s.head(c.Width, c.Height)), func(l view.List) view.Screen { s.list = l; return s })
}

func (s results) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	above := len(s.head(c.Width, c.Height))
	s.list = s.list.Update(s.items, above, c.Height-above, m)
	return s, nil
}

func (s results) View(_ *view.Context, w, h int) []string {
	lines := s.head(w, h)
	if len(s.items) == 0 {
		return draw.Crop(append(lines, draw.Dim.In("No criteria apply.")), w, h)
	}
	return draw.Crop(append(lines, s.list.View(s.items, w, h-len(lines))...), w, h)
}
