package view

import (
	"fmt"

	"bellwether/tui/draw"
)

// Scroll shows lines of which there may be more than there is room for. Screens
// hold it as a value and give it the lines each time.
type Scroll struct{ top int }

// View is the part of the lines that fits, with a word on what is left below.
func (s Scroll) View(lines []string, w, h int) []string {
	if len(lines) <= h {
		return draw.Crop(lines, w, h)
	}
	top := s.at(len(lines), h)
	out := draw.Crop(lines[top:], w, h)
	if left := len(lines) - top - h; left > 0 && h > 1 {
		out[h-1] = draw.Cut(draw.Dim.In(fmt.Sprintf("▼ %d more lines", left+1)), w)
	}
	return out
}

// at is the first line that is shown of n.
func (s Scroll) at(n, h int) int { return max(0, min(s.top, n-h)) }

// Move goes down by lines, of n in a room of h; negative: up.
func (s Scroll) Move(lines, n, h int) Scroll {
	s.top = s.at(n, h) + lines
	s.top = s.at(n, h)
	return s
}

// Keys move in n lines in a room of h. put stores it in a copy of the screen.
func (s Scroll) Keys(n, h int, put func(Scroll) Screen) []Key {
	off := ""
	if n <= h {
		off = "nothing to scroll"
	}
	move := func(by int, help string, on ...string) Key {
		return Key{On: on, Help: help, Off: off, Do: func() (Screen, []Ask) { return put(s.Move(by, n, h)), nil }}
	}
	page := max(1, h-2)
	return []Key{
		move(1, "down", "down", "j"), move(-1, "up", "up", "k"), move(page, "page down", "pgdown", "space"), move(-page, "page up", "pgup"),
		move(-n, "top", "home", "g"), move(n, "bottom", "end", "G"),
	}
}
