package trunks

import (
	"context"
	"fmt"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// Routes lists the routes, which the node pages and searches (view.Screen).
type Routes struct{ window view.Window[api.Route] }

// NewRoutes returns the screen of the routes.
func NewRoutes() Routes {
	return Routes{view.Window[api.Route]{
		Forward: true, Empty: "No routes. A route sends calls to a trunk, or from a trunk to users.",
		Columns: []draw.Column{
			{Title: "CALLS", Max: 20}, {Title: "MATCH", Least: 14, Max: 32}, {Title: "PRIORITY", Right: true, Spare: 1}, {Title: "TO", Least: 14, Max: 40}, {Title: "OPTIONS", Spare: 2},
		},
		Item: func(c *view.Context, r api.Route) view.Item {
			short := r
			short.Users, short.Voicemail = nil, view.ShortIdentity(r.Voicemail, c.Status.Domain)
			for _, user := range r.Users {
				short.Users = append(short.Users, view.ShortIdentity(user, c.Status.Domain))
			}
			return view.Item{ID: r.Direction() + " " + r.Match + " " + r.Target(), Cells: []draw.Cell{
				draw.Text(r.Direction()), draw.Text(r.Match), draw.Text(fmt.Sprint(*r.Priority)), draw.Text(short.Target()), {Text: r.Options(), Style: draw.Dim},
			}}
		},
		Load: func(ctx context.Context, c *api.Client, p view.Part) (view.Page[api.Route], error) {
			page, err := c.Routes(ctx, p.Match, p.After, p.Limit)
			out := view.Page[api.Route]{Rows: page.Routes, Next: page.Next, Total: page.Total}
			if len(page.Warnings) > 0 {
				out.Note = page.Warnings[0]
			}
			return out, err
		},
	}}
}

// Title names the screen.
func (Routes) Title() string { return "routes" }

// Command shows the same.
func (s Routes) Command() string { return "bellwether route list" + s.window.Flags() }

// Typing reports whether the search is being written.
func (s Routes) Typing() bool { return s.window.Typing() }

// Keys open the forms.
func (s Routes) Keys(c *view.Context) []view.Key {
	r, ok := s.window.Chosen(c)
	return append([]view.Key{
		key(s, "a", "add outgoing", api.Administrator, "", dialog(routeForm(false))),
		key(s, "i", "add incoming", api.Administrator, "", dialog(routeForm(true))),
		key(s, "d", "remove", api.Administrator, when(!ok, "no route is selected"), dialog(removeRouteForm(r))),
		key(s, "x", "explain", "", "", Explain("")),
		key(s, "I", "import a file", api.Administrator, c.NoFiles, dialog(importForm())),
		key(s, "E", "emergency numbers", "", "", view.Open{Screen: NewEmergencyNumbers()}),
	}, s.window.Keys(c, c.Height, func(w view.Window[api.Route]) view.Screen { return Routes{w} })...)
}

// Update reads the routes, and moves in the list.
func (s Routes) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	window, asks := s.window.Update(c, 0, c.Height, m)
	return Routes{window}, asks
}

// View draws the list.
func (s Routes) View(c *view.Context, w, h int) []string {
	return draw.Crop(s.window.View(c, w, h), w, h)
}

// AddNumber opens the form of an incoming route to a user, a group or a room.
func AddNumber(target string) view.Ask {
	spec := routeForm(true)
	for i, f := range spec.Fields {
		if f.Name == "target" {
			spec.Fields[i].Value = target
		}
	}
	return dialog(spec)
}
