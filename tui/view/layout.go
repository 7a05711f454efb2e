package view

import (
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
)

// Detailer is a list with a detail of its selection. The app draws the detail in a panel of
// its own: beside the list in a wide window, else below a list that leaves room.
type Detailer interface {
	// Detail draws at most h lines of at most w columns, the most important first.
	// Without a title there is no panel.
	Detail(c *Context, w, h int) (title string, lines []string)
}

// Tiled is a screen that draws panels of its own. The app frames every other screen.
type Tiled interface{ Tiled() }

// Event is something that happened to the cluster.
type Event struct {
	At time.Time
	draw.Cell
}

// StateCell is a state with its mark and its colour.
func StateCell(s api.State) draw.Cell {
	switch s {
	case api.StateUp, api.StateActive, api.StateInSync:
		return draw.Cell{Text: "● " + string(s), Style: draw.Good}
	case api.StateDown, api.StateNoService:
		return draw.Cell{Text: "✗ " + string(s), Style: draw.Bad}
	}
	return draw.Cell{Text: "▲ " + string(s), Style: draw.Warn}
}
