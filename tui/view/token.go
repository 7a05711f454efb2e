package view

import (
	"slices"

	"bellwether/tui/draw"
)

// Token is the screen of a join token. It has no frame, so that a selection holds only the token.
type Token struct {
	Use   string // what to do with it
	Text  string
	Below func(*Context) string

	scroll Scroll
}

// Tiled is that of Tiled.
func (Token) Tiled() {}

// Title is its name.
func (Token) Title() string { return "join token" }

// Keys scroll.
func (s Token) Keys(c *Context) []Key {
	return s.scroll.Keys(len(s.lines(c, c.Width)), c.Height, func(to Scroll) Screen { s.scroll = to; return s })
}

// Update changes nothing.
func (s Token) Update(*Context, Msg) (Screen, []Ask) { return s, nil }

// View draws the token between its texts.
func (s Token) View(c *Context, w, h int) []string { return s.scroll.View(s.lines(c, w), w, h) }

func (s Token) lines(c *Context, w int) []string {
	lines := append(draw.Paragraph(draw.Normal, s.Use+" Hold Shift to select it; line breaks do not matter. It is not shown again.", w), "")
	for part := range slices.Chunk([]rune(draw.Clean(s.Text)), max(w, 1)) {
		lines = append(lines, string(part))
	}
	return append(append(lines, ""), draw.Paragraph(draw.Normal, s.Below(c), w)...)
}
