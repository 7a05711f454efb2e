package overview

import (
	"strconv"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// graph is one series of the node's history.
type graph struct {
	title, short string
	unit         string
	style        draw.Style
	failures     bool
	sample       func(api.Sample) float64
	rate         func(api.Rates) float64 // nil: the figure is the newest sample
}

var allGraphs = []graph{
	{
		title: "Calls/s", short: "Calls/s", style: draw.Series(0),
		sample: func(s api.Sample) float64 { return s.Calls }, rate: func(r api.Rates) float64 { return r.Calls },
	},
	{
		title: "Registrations/s", short: "Regs/s", style: draw.Series(5),
		sample: func(s api.Sample) float64 { return s.Registrations }, rate: func(r api.Rates) float64 { return r.Registrations },
	},
	{
		title: "Failures/s", short: "Fails/s", style: draw.Bad, failures: true,
		sample: func(s api.Sample) float64 { return s.Failures }, rate: func(r api.Rates) float64 { return r.Failures },
	},
	{
		title: "Call setup p99", short: "Setup", unit: " ms", style: draw.Series(4),
		sample: func(s api.Sample) float64 { return s.SetupP99MS },
	},
}

// shownGraphs are as many graphs as have 18 columns each.
func shownGraphs(w int) []graph { return allGraphs[:max(1, min(len(allGraphs), w/18))] }

// graphs draws panels, or sparklines if h is one line.
func graphs(c *view.Context, p past, w, h int) []string {
	all := shownGraphs(w)
	return columns(w, len(all), func(i, w int) []string {
		g := all[i]
		chart, figure := c.Chart(g.style, g.sample), g.figure(c)
		if p.span != "" {
			chart, figure = p.chart(g)
		}
		title := g.title
		if len(title)+draw.Width(figure)+8 > w {
			title = g.short
		}
		if h > 1 {
			return chart.Panel(title, figure, w, h)
		}
		label := " " + draw.Dim.In(g.short) + " " + figure + " "
		if i == 0 && p.span != "" {
			label = " " + p.span + label
		}
		return draw.Beside([]string{label}, chart.Lines(w-draw.Width(label), 1), min(w, draw.Width(label)))
	})
}

func (g graph) figure(c *view.Context) string {
	now := 0.0
	switch n := len(c.History); {
	case g.rate != nil:
		now = g.rate(c.Status.Rates)
	case n == 0 || g.sample(c.History[n-1]) == 0:
		return draw.Dim.In("-")
	default:
		now = g.sample(c.History[n-1])
	}
	return g.format(now)
}

func (g graph) format(now float64) string {
	style := draw.Strong
	if g.failures && now > 0 {
		style = draw.Bad
	}
	decimals := 1
	if now >= 100 || now == 0 {
		decimals = 0
	}
	return style.In(strconv.FormatFloat(now, 'f', decimals, 64) + g.unit)
}
