package cluster

import (
	"slices"

	"bellwether/tui/draw"
)

// tile is one of several charts of the same figure.
type tile struct {
	title, value string
	chart        draw.Chart
}

// withGrid fills the room below a list with the charts of all its rows, on one scale.
// Where they do not all fit it adds nothing.
func withGrid(list []string, count int, tileAt func(i int) tile, w, h int) []string {
	const minWidth, minHeight, goodHeight = 20, 4, 6
	room := h - len(list) - 1
	columns := 1
	rows := func() int { return (count + columns - 1) / columns }
	for count > 0 && room/rows() < goodHeight && w/(columns+1) >= minWidth && columns < count {
		columns++
	}
	if count < 2 || w < minWidth || room/rows() < minHeight {
		return list
	}
	tiles, top := make([]tile, count), 0.0
	for i := range tiles {
		tiles[i] = tileAt(i)
		top = max(top, tiles[i].chart.Top())
	}
	lines := append(list, "")
	for row := range slices.Chunk(tiles, columns) {
		height := (h - len(lines)) / rows()
		count -= len(row) // rows counts those that are left
		var panels []string
		for i, t := range row {
			left := w * i / len(row)
			t.chart.Least = top
			panels = draw.Beside(panels, t.chart.Panel(t.title, draw.Strong.In(t.value), w*(i+1)/len(row)-left, height), left)
		}
		lines = append(lines, panels...)
	}
	return lines
}
