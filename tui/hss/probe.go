package hss

import (
	"context"
	"fmt"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

func probeForm() form.Spec {
	return form.Spec{
		Title: "probe the outside HSS", Verb: "probe", Note: "Sends an LIR, and a UAR if the private identity is known.",
		Fields: []form.Field{
			{Name: "identity", Label: "Identity", Hint: "alice, +15550100, or an IMSI"},
			{Name: "impi", Label: "Private identity", Hint: "by the identity"},
		},
		Send: func(ctx context.Context, c *api.Client, v form.Values) (any, error) {
			probe, err := c.ProbeHSS(ctx, strings.TrimSpace(v["identity"]), strings.TrimSpace(v["impi"]))
			return view.Open{Screen: answers{probe}}, err
		},
		Done: func(open any) []view.Ask { return []view.Ask{view.Close{}, open} },
	}
}

// ProbeNote returns what limits the meaning of a probe's answers, or "".
func ProbeNote(p api.HSSProbe) string {
	switch {
	case p.Local:
		return "A local subscriber has this identity, and takes precedence."
	case len(p.Steps) == 1 && p.Steps[0].Request == "LIR" && p.Steps[0].OK:
		return "No UAR was sent, and Open5GS accepts any LIR. Give the IMSI or the private identity."
	}
	return ""
}

// answers is the screen of a probe.
type answers struct{ probe api.HSSProbe }

func (answers) Title() string { return "probe" }

func (answers) Keys(*view.Context) []view.Key { return nil }

func (s answers) Update(*view.Context, view.Msg) (view.Screen, []view.Ask) { return s, nil }

func (s answers) View(_ *view.Context, w, h int) []string {
	lines := draw.Paragraph(draw.Strong, s.probe.Identity, w)
	if note := ProbeNote(s.probe); note != "" {
		lines = append(lines, draw.Paragraph(draw.Warn, note, w)...)
	}
	for _, step := range s.probe.Steps {
		lines = append(append(lines, ""), draw.Paragraph(styleOf(step.OK), step.Request+": "+step.Result+step.Error, w)...)
		lines = append(lines, view.Properties(w, view.Prop("S-CSCF", step.ServerName), view.Prop("From", step.Host),
			view.Prop("Time", fmt.Sprintf("%.1f ms", step.MS)))...)
	}
	return draw.Crop(lines, w, h)
}
