package cluster

import "bellwether/tui/draw"

const (
	gutter   = 3 // between two columns
	minChart = 3 // lines of a chart, with its frame
)

// spacer is a blank line in a room of h lines that can spare one.
func spacer(h int) []string {
	if h < 20 {
		return nil
	}
	return []string{""}
}

// withChart fills the room that the lines leave with a chart.
func withChart(lines []string, t tile, w, h int) []string {
	if h-len(lines) > minChart {
		lines = append(lines, spacer(h)...)
	}
	switch rest := h - len(lines); {
	case rest >= minChart:
		lines = append(lines, t.chart.Panel(t.title, draw.Strong.In(t.value), w, rest)...)
	case rest > 0: // no room for a frame
		label := append(make([]string, rest-1), draw.Dim.In(t.title)+" "+draw.Strong.In(t.value))
		lines = append(lines, draw.Beside(label, t.chart.Lines(w-12, rest), 12)...)
	}
	return draw.Crop(lines, w, h)
}

func styled(c draw.Cell) string { return c.Style.In(draw.Clean(c.Text)) }

// removed stands in the place of a node or worker that has left the status.
func removed(name string) string { return draw.Warn.In(draw.Clean(name) + " is not in the cluster.") }
