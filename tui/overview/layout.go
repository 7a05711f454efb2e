package overview

import (
	"bellwether/controller/api"
	"bellwether/tui/draw"
)

const (
	maxCards     = 5 // more nodes are rows of a table
	minCardWidth = 24
	minPanel     = 3 // lines of a panel with any content
)

// layout divides the room into three bands: graphs, nodes, and events beside alarms.
type layout struct {
	graphs, nodes int  // lines; one line of graphs is sparklines
	incident      int  // lines, below the graphs
	events        int  // columns
	cards         bool // else a table
}

func newLayout(s api.Status, w, h int) layout {
	n := len(s.Nodes)
	l := layout{graphs: 1, events: w * 3 / 5}
	if h >= 18 {
		l.graphs = h * 27 / 100
	}
	if s.Incident != nil {
		l.incident = 1
	}
	rest := max(0, h-l.graphs-l.incident)
	most := rest - min(rest/3, minPanel+2) // for the nodes
	l.cards = n > 0 && n <= maxCards && w/n >= minCardWidth && cardHeight(s) <= most
	l.nodes = min(most, n+rowsAbove+1)
	if l.cards {
		l.nodes = min(most, max(cardHeight(s), rest*2/3))
	}
	if rest-l.nodes < minPanel {
		l.nodes = rest
	}
	return l
}

// cardHeight has room for the frame, the address, the heads, the workers and one more line.
func cardHeight(s api.Status) int {
	workers, most := map[string]int{}, 0
	for _, w := range s.Workers {
		workers[w.Node]++
		most = max(most, workers[w.Node])
	}
	return most + 5
}

// columns draws n panels side by side, w columns wide in all.
func columns(w, n int, panel func(i, w int) []string) []string {
	var lines []string
	for i := range n {
		left := w * i / n
		lines = draw.Beside(lines, panel(i, w*(i+1)/n-left), left)
	}
	return lines
}

// column is the panel of columns that is at x.
func column(x, w, n int) int { return max(0, min(n-1, ((x+1)*n-1)/max(1, w))) }
