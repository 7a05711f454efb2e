package overview

import (
	"context"
	"fmt"
	"slices"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/journal"
	"bellwether/tui/view"
)

const (
	archiveCall     = "archive"
	archiveInterval = 5 * time.Second
)

// past is the archive that the graphs show in place of the last minutes.
type past struct {
	span    string // "": none
	archive api.Archive
	askedAt time.Time
}

// next goes on to the next longer span, and from the longest back to none.
func (p past) next(c *view.Context) (past, []view.Ask) {
	i := slices.Index(api.ArchiveSpans, p.span) + 1
	if i == len(api.ArchiveSpans) {
		return past{}, nil
	}
	return past{span: api.ArchiveSpans[i]}.refresh(c)
}

func (p past) refresh(c *view.Context) (past, []view.Ask) {
	if p.span == "" || c.Lost != "" || c.Now.Sub(p.askedAt).Abs() < archiveInterval {
		return p, nil
	}
	p.askedAt = c.Now
	return p, []view.Ask{view.Call{Name: archiveCall, Do: func(ctx context.Context, c *api.Client, _ func(any)) (any, error) {
		return c.Archive(ctx, p.span)
	}}}
}

func (p past) take(m view.Answer) (past, []view.Ask) {
	if m.Err != nil && p.span != "" {
		return p, []view.Ask{view.Say{Text: "load the graphs of the last " + p.span + ": " + m.Err.Error(), Bad: true}}
	}
	if a, ok := m.Value.(api.Archive); ok && a.Span == p.span {
		p.archive = a
	}
	return p, nil
}

// chart is one series of the archive, and its highest value.
func (p past) chart(g graph) (draw.Chart, string) {
	chart, peak := draw.Chart{Style: g.style, Label: p.span}, draw.Gap
	for _, s := range p.archive.Steps {
		v := draw.Gap
		if s.Samples > 0 {
			v = g.sample(api.Sample{Calls: s.Calls, Registrations: s.Registrations, Failures: s.Failures, SetupP99MS: s.SetupP99MS})
		}
		chart.Values, chart.Marks, peak = append(chart.Values, v), append(chart.Marks, s.Interrupted), max(peak, v)
	}
	if peak == draw.Gap {
		return chart, draw.Dim.In("-")
	}
	return chart, draw.Dim.In("↑") + g.format(peak)
}

// incidentLine tells of the last 24 hours; it is absent if nothing happened.
func incidentLine(c *view.Context, w int) []string {
	in := c.Status.Incident
	if in == nil {
		return nil
	}
	more := " " + draw.KeyCap.In("i") + draw.Dim.In(fmt.Sprintf(" %d in 24 h ", c.Status.Incidents))
	text := " ◆ " + in.Start.In(c.Now.Location()).Format("Mon 15:04 ") + draw.Clean(in.Summary())
	room := max(0, w-draw.Width(more))
	return draw.Beside([]string{journal.IncidentStyle(*in).In(draw.Cut(text, room))}, []string{more}, room)
}
