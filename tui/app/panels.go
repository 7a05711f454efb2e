package app

import (
	"slices"
	"strings"

	"bellwether/tui/draw"
	"bellwether/tui/view"
)

// The smallest window with a frame around a screen, and with a detail beside a list.
const (
	framedWidth, framedHeight = 60, 20
	splitWidth                = 110
)

// wideDialogWidth lets a dialog over panels take fewer lines.
const wideDialogWidth = 120

// geometry is where a screen's own lines are in the body of the window.
type geometry struct {
	x, y, w, h     int
	framed, detail bool
	split          bool // the detail is beside the list
}

func (m Model) bodyHeight() int { return max(0, m.h-above-below-len(m.message())) }

// geometry is that of a screen; of a dialog only its size.
func (m Model) geometry(l layer) geometry {
	w, h := m.w, m.bodyHeight()
	if l.modal {
		wide := dialogWidth
		if m.overTiles() {
			wide = wideDialogWidth
		}
		return geometry{w: max(0, min(w, wide)-4), h: max(0, h-2)}
	}
	if _, tiled := l.screen.(view.Tiled); tiled || m.w < framedWidth || m.h < framedHeight {
		return geometry{w: w, h: h}
	}
	g := geometry{x: 2, y: 1, w: w - 4, h: h - 2, framed: true}
	_, g.detail = l.screen.(view.Detailer)
	if g.split = g.detail && w >= splitWidth; g.split {
		g.w = w*58/100 - 4
	}
	return g
}

// page draws a screen that is no dialog, in its frame and with its detail.
func (m Model) page(l layer) []string {
	c, g, h := m.context(l), m.geometry(l), m.bodyHeight()
	lines := draw.Crop(l.screen.View(&c, g.w, g.h), g.w, g.h)
	if !g.framed {
		return append(lines, make([]string, h-len(lines))...)
	}
	title := strings.Join(m.titles(), " > ")
	frame := func(w, h int) []string { return draw.Panel(capital(title), "", draw.Indent(lines), w, h) }
	detail := func(w, h int) []string {
		title, lines := l.screen.(view.Detailer).Detail(&c, w-4, h-2)
		if title == "" {
			return nil
		}
		return draw.Panel(title, "", draw.Indent(draw.Crop(lines, w-4, h-2)), w, h)
	}
	switch left, top := g.w+4, len(lines)+2; {
	case g.split:
		if right := detail(m.w-left, h); right != nil {
			return draw.Beside(frame(left, h), right, left)
		}
	case g.detail && h-top >= view.MinDetail:
		if bottom := detail(m.w, h-top); bottom != nil {
			return slices.Concat(frame(m.w, top), bottom)
		}
	}
	return frame(m.w, h)
}

// capital begins the name of a page with a capital letter.
func capital(name string) string { return strings.ToUpper(name[:1]) + name[1:] }

// body is the page with the dialogs that are open over it.
func (m Model) body() []string {
	lowest := m.lowest()
	lines := m.page(m.layers[lowest])
	if m.old() {
		dim(lines)
	}
	for i, l := range m.layers[lowest+1:] {
		if i > 0 || !m.overTiles() {
			dim(lines)
		}
		box, x, y := m.dialog(l)
		lines = draw.Over(lines, box, x, y, m.w)
	}
	return lines
}

// overTiles reports whether dialogs are open over panels. Those stay in sight, since they
// show what a plan does while it runs.
func (m Model) overTiles() bool {
	_, tiled := m.layers[m.lowest()].screen.(view.Tiled)
	return tiled
}

// dialog draws a modal screen, and places its upper left corner in the body.
func (m Model) dialog(l layer) (box []string, x, y int) {
	c := m.context(l)
	box = draw.Box(l.screen.Title(), draw.Crop(l.screen.View(&c, c.Width, c.Height), c.Width, c.Height), c.Width+4)
	x, y = max(0, (m.w-c.Width-4)/2), max(0, m.bodyHeight()-len(box))
	if !m.overTiles() {
		y /= 2
	}
	return box, x, y
}

// dim takes the colours from lines, which are old or behind a dialog.
func dim(lines []string) {
	for i, l := range lines {
		lines[i] = draw.Dim.In(draw.Plain(l))
	}
}
