// Package screenshot draws the text of a terminal, with its colours, as an SVG picture.
//
// Frames, bars and braille dots are drawn as shapes and every character has its own position, so the
// picture looks the same with any monospace font. It knows no background colours but
// reverse video.
package screenshot

import (
	"cmp"
	"fmt"
	"html"
	"image/color"
	"strconv"
	"strings"

	"charm.land/cvt"
	uv "github.com/charmbracelet/ultraviolet"
	"github.com/charmbracelet/x/ansi"
)

// Theme is the palette of a terminal.
type Theme struct {
	Background, Foreground string
	Basic                  [8]string // black, red, green, yellow, blue, magenta, cyan, white
}

// The themes.
var (
	Dark  = Theme{"#14171c", "#d7dbe0", [8]string{"#14171c", "#f0686f", "#7cc87c", "#e6bb5c", "#66a8ee", "#c885e0", "#56bfcf", "#d7dbe0"}}
	Light = Theme{"#ffffff", "#23272e", [8]string{"#23272e", "#c62a32", "#1f7f37", "#9a6a00", "#1262c9", "#8a46c9", "#127c88", "#ffffff"}}
)

// The size of a cell, and the margin, in pixels.
const cellW, cellH, margin = 8, 16, 10

// edges are the paths of frame characters, from the upper left corner of the cell.
var edges = map[string]string{
	"─": "m0 8h8", "│": "m4 0v16", "┌": "m8 8h-4v8", "┐": "m0 8h4v8", "└": "m4 0v8h4", "┘": "m4 0v8h-4",
	"├": "m4 0v16m0-8h4", "┤": "m4 0v16m0-8h-4", "┬": "m0 8h8m-4 0v8", "┴": "m0 8h8m-4 0v-8", "┼": "m0 8h8m-4-8v16",
	"╭": "m8 8q-4 0-4 4v4", "╮": "m0 8q4 0 4 4v4", "╰": "m4 0v4q0 4 4 4", "╯": "m4 0v4q0 4-4 4",
}

// dots are the column and the row of each bit of a braille character.
var dots = [8][2]int{{0, 0}, {0, 1}, {0, 2}, {1, 0}, {1, 1}, {1, 2}, {0, 3}, {1, 3}}

// pen is how a run of cells is drawn.
type pen struct {
	color                string
	bold, faint, reverse bool
}

// SVG draws lines with SGR sequences, as "tmux capture-pane -e" prints them.
func SVG(text string, theme Theme) string {
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	w := 1
	for _, l := range lines {
		w = max(w, ansi.StringWidth(l))
	}
	term := cvt.NewEmulator(w, len(lines))
	_, _ = term.WriteString(strings.Join(lines, "\r\n")) // fails only after Close
	var out strings.Builder
	fmt.Fprintf(&out, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" font-size="13.2" `+
		`font-family="'DejaVu Sans Mono',Menlo,Consolas,monospace">`+"\n", w*cellW+2*margin, len(lines)*cellH+2*margin)
	fmt.Fprintf(&out, `<rect width="100%%" height="100%%" rx="8" fill="%s"/>`+"\n", theme.Background)
	for y := range lines {
		for x := 0; x < w; {
			first, p := x, theme.pen(term.CellAt(x, y))
			var cells []string
			for ; x < w && theme.pen(term.CellAt(x, y)) == p; x++ {
				cells = append(cells, term.CellAt(x, y).Content)
			}
			out.WriteString(theme.run(p, cells, margin+first*cellW, margin+y*cellH))
		}
		out.WriteByte('\n')
	}
	return out.String() + "</svg>\n"
}

func (t Theme) pen(c *uv.Cell) pen {
	has := func(attr uint8) bool { return c.Style.Attrs&attr != 0 }
	return pen{cmp.Or(t.hex(c.Style.Fg), t.Foreground), has(uv.AttrBold), has(uv.AttrFaint), has(uv.AttrReverse)}
}

func (t Theme) hex(c color.Color) string {
	if c == nil {
		return ""
	}
	if basic, ok := c.(ansi.BasicColor); ok {
		return t.Basic[basic%8]
	}
	r, g, b, _ := c.RGBA()
	return fmt.Sprintf("#%02x%02x%02x", r>>8, g>>8, b>>8)
}

// run draws cells of one pen, the first at left and top.
func (t Theme) run(p pen, cells []string, left, top int) string {
	var out, strokes, bars, text strings.Builder
	var word, positions []string
	// Each word has its own tspan, because librsvg reads only the first of several positions.
	endWord := func() {
		if len(word) > 0 {
			fmt.Fprintf(&text, `<tspan x="%s">%s</tspan>`, strings.Join(positions, " "), html.EscapeString(strings.Join(word, "")))
		}
		word, positions = nil, nil
	}
	if p.reverse {
		fmt.Fprintf(&out, `<rect x="%d" y="%d" width="%d" height="%d" fill="%s"/>`, left, top, len(cells)*cellW, cellH, p.color)
		p.color = t.Background
	}
	for i, cell := range cells {
		x := left + i*cellW
		switch {
		case strings.TrimSpace(cell) == "":
		case edges[cell] != "":
			fmt.Fprintf(&strokes, "M%d %d%s", x, top, edges[cell])
		case cell >= "▁" && cell <= "█":
			h := int([]rune(cell)[0]-'▁'+1) * cellH / 8
			fmt.Fprintf(&bars, "M%d %dh%dv-%dh-%[3]dz", x, top+cellH, cellW, h)
		case cell >= "⠁" && cell <= "⣿":
			for bit, dot := range dots {
				if []rune(cell)[0]>>bit&1 != 0 {
					fmt.Fprintf(&bars, "M%d %dh3v3h-3z", x+4*dot[0], top+4*dot[1])
				}
			}
		default:
			word, positions = append(word, cell), append(positions, strconv.Itoa(x))
			continue
		}
		endWord()
	}
	endWord()
	style := ""
	if p.faint {
		style = ` opacity=".55"`
	}
	if strokes.Len() > 0 {
		fmt.Fprintf(&out, `<path d="%s" fill="none" stroke="%s"%s/>`, &strokes, p.color, style)
	}
	if bars.Len() > 0 {
		fmt.Fprintf(&out, `<path d="%s" fill="%s"%s/>`, &bars, p.color, style)
	}
	if p.bold {
		style += ` font-weight="bold"`
	}
	if text.Len() > 0 {
		fmt.Fprintf(&out, `<text y="%d" fill="%s"%s>%s</text>`, top+cellH-4, p.color, style, &text)
	}
	return out.String()
}
