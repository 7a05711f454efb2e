package trunks

import (
	"context"
	"fmt"
	"slices"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// Explain opens the form that explains a call.
func Explain(number string) view.Ask {
	return dialog(form.Spec{
		Title: "explain a call", Verb: "explain", Note: "Shows where a call would go. No call is made.", Check: requiring("number"),
		Fields: []form.Field{
			{Name: "number", Label: "Number", Value: number, Hint: "as a phone would dial it"},
			{Name: "user", Label: "From user", Hint: "one of the default class"},
			{Name: "trunk", Label: "From trunk", Hint: "none: an outgoing call"},
		},
		Send: func(ctx context.Context, c *api.Client, fields form.Values) (any, error) {
			v := values(fields)
			e, err := c.Explain(ctx, api.RouteQuery{Number: v.text("number"), From: v.text("user"), FromTrunk: v.text("trunk")})
			return view.Open{Screen: explanation{Explanation: e}}, err
		},
		Done: func(open any) []view.Ask { return []view.Ask{view.Close{}, open} },
	})
}

// explanation is the screen of the answer.
type explanation struct {
	api.Explanation
	scroll view.Scroll
}

func (explanation) Title() string { return "explanation" }

func (s explanation) Keys(c *view.Context) []view.Key {
	return s.scroll.Keys(len(s.lines(c.Width)), c.Height, func(to view.Scroll) view.Screen { s.scroll = to; return s })
}

func (s explanation) Update(c *view.Context, m view.Msg) (view.Screen, []view.Ask) {
	if wheel, ok := m.(view.Wheel); ok {
		s.scroll = s.scroll.Move(wheel.Lines, len(s.lines(c.Width)), c.Height)
	}
	return s, nil
}

func (s explanation) View(_ *view.Context, w, h int) []string { return s.scroll.View(s.lines(w), w, h) }

func (s explanation) lines(w int) []string {
	style := draw.Strong
	if s.Status != 0 {
		style = draw.Bad
	}
	lines := slices.Concat(draw.Paragraph(style, s.Text, w), []string{""}, hopLines(s.Hops, 2, w))
	for i, step := range s.Steps {
		lines = slices.Concat(lines, view.Properties(w, view.Prop(fmt.Sprint(i+1, "."), step.Text)), hopLines(step.Hops, 4, w))
	}
	for _, text := range s.Warnings {
		lines = append(append(lines, ""), draw.Paragraph(draw.Warn, "Warning: "+text, w)...)
	}
	return lines
}

func hopLines(hops []api.RouteHop, margin, w int) (lines []string) {
	for _, h := range hops {
		indent := margin + 2*h.Depth
		lines = append(lines, draw.Beside(nil, draw.Paragraph(draw.Normal, h.String(), max(1, w-indent)), indent)...)
	}
	return lines
}
