package trunks

import (
	"context"
	"fmt"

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
			return view.Open{Screen: explanation{e}}, err
		},
		Done: func(open any) []view.Ask { return []view.Ask{view.Close{}, open} },
	})
}

// explanation is the screen of the answer.
type explanation struct{ api.Explanation }

func (explanation) Title() string { return "explanation" }

func (explanation) Keys(*view.Context) []view.Key { return nil }

func (s explanation) Update(*view.Context, view.Msg) (view.Screen, []view.Ask) { return s, nil }

func (s explanation) View(_ *view.Context, w, h int) []string {
	style := draw.Strong
	if s.Status != 0 {
		style = draw.Bad
	}
	var steps []view.Property
	for i, step := range s.Steps {
		steps = append(steps, view.Prop(fmt.Sprint(i+1, "."), step.Text))
	}
	lines := append(append(draw.Paragraph(style, s.Text, w), ""), view.Properties(w, steps...)...)
	for _, text := range s.Warnings {
		lines = append(append(lines, ""), draw.Paragraph(draw.Warn, "Warning: "+text, w)...)
	}
	return draw.Crop(lines, w, h)
}
