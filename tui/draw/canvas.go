package draw

import (
	"math"
	"strings"
)

// Canvas is a picture of braille dots, two across and four down in a cell, which makes
// them square. A cell has one style, the last one given. What lies outside is left out.
type Canvas struct {
	w, h  int
	ascii bool
	cells []canvasCell
}

type canvasCell struct {
	dots  rune
	text  rune // hides the dots
	style Style
}

// NewCanvas returns an empty one of w columns and h lines. With ascii, a cell with any dot
// is drawn as a full stop.
func NewCanvas(w, h int, ascii bool) *Canvas {
	w, h = max(0, w), max(0, h)
	return &Canvas{w, h, ascii, make([]canvasCell, w*h)}
}

// Point is a place on a Canvas, in dots from its upper left corner.
type Point struct{ X, Y float64 }

// Cell returns the column and the line of a point.
func (p Point) Cell() (x, y int) { return int(math.Floor(p.X / 2)), int(math.Floor(p.Y / 4)) }

func (c *Canvas) cell(x, y int) *canvasCell {
	if x < 0 || y < 0 || x >= c.w || y >= c.h {
		return new(canvasCell)
	}
	return &c.cells[y*c.w+x]
}

var brailleDots = [4][2]rune{{0x01, 0x08}, {0x02, 0x10}, {0x04, 0x20}, {0x40, 0x80}}

// Dot sets the dot at a point.
func (c *Canvas) Dot(p Point, s Style) {
	if cell := c.cell(p.Cell()); cell.text == 0 {
		cell.dots |= brailleDots[int(p.Y)&3][int(p.X)&1]
		cell.style = s
	}
}

// Line sets the dots between two points.
func (c *Canvas) Line(from, to Point, s Style) {
	steps := math.Ceil(max(math.Abs(to.X-from.X), math.Abs(to.Y-from.Y), 1))
	for i := 0.0; i <= steps; i++ {
		c.Dot(Point{from.X + (to.X-from.X)*i/steps, from.Y + (to.Y-from.Y)*i/steps}, s)
	}
}

// Text writes characters of one column each, centred on a point.
func (c *Canvas) Text(p Point, text string, s Style) {
	runes := []rune(text)
	x, y := p.Cell()
	for i, r := range runes {
		*c.cell(x-len(runes)/2+i, y) = canvasCell{text: r, style: s}
	}
}

// Lines draws the picture.
func (c *Canvas) Lines() []string {
	lines := make([]string, c.h)
	for y := range lines {
		var line, run strings.Builder
		style := Normal
		for _, cell := range c.cells[y*c.w:][:c.w] {
			if cell.style != style {
				line.WriteString(style.In(run.String()))
				run.Reset()
				style = cell.style
			}
			switch {
			case cell.text != 0:
				run.WriteRune(cell.text)
			case cell.dots == 0:
				run.WriteByte(' ')
			case c.ascii:
				run.WriteByte('.')
			default:
				run.WriteRune(0x2800 + cell.dots)
			}
		}
		lines[y] = line.String() + style.In(run.String())
	}
	return lines
}
