package draw

import (
	"math"
	"strings"
)

// Panel draws lines in a frame of exactly w columns and h lines, or nothing if there is no
// room for a frame. The title is made harmless; the note, at the right, may have styles.
func Panel(title, note string, lines []string, w, h int) []string {
	return Frame(Dim, Title.In(Cut(Clean(title), w-6)), note, lines, w, h)
}

// Frame is a Panel with a border in a style, and a title that has its styles already.
func Frame(border Style, title, note string, lines []string, w, h int) []string {
	if w < 6 || h < 2 {
		return nil
	}
	if title = Cut(title, w-6); title != "" {
		title = " " + title + " "
	}
	if note != "" {
		note = " " + note + " "
	}
	room := w - 4 - Width(title)
	if Width(note) > room {
		note = ""
	}
	out := []string{border.In("╭─") + title + border.In(strings.Repeat("─", room-Width(note))) + note + border.In("─╮")}
	side := border.In("│")
	for i := range h - 2 {
		line := ""
		if i < len(lines) {
			line = lines[i]
		}
		out = append(out, side+Fit(line, w-2)+side)
	}
	return append(out, border.In("╰"+strings.Repeat("─", w-2)+"╯"))
}

// Beside puts two columns of lines side by side. The left one is w columns wide.
func Beside(left, right []string, w int) []string {
	out := make([]string, max(len(left), len(right)))
	for i := range out {
		if i < len(left) {
			out[i] = left[i]
		}
		if out[i] = Fit(out[i], w); i < len(right) {
			out[i] += right[i]
		}
	}
	return out
}

// Indent puts a space before each line.
func Indent(lines []string) []string { return Beside(nil, lines, 1) }

// Meter draws a part from 0 to 1 as a bar of w columns.
func Meter(part float64, w int) string {
	w = max(0, w)
	full := max(0, min(w, int(math.Ceil(part*float64(w)))))
	return strings.Repeat("■", full) + strings.Repeat("·", w-full)
}

// Graph draws parts from 0 to 1 as bars of h lines, one column each.
func Graph(parts []float64, h int) []string {
	lines := make([]string, max(0, h))
	for y := range lines {
		row := make([]rune, len(parts))
		for x, part := range parts {
			row[x] = ' '
			if eighths := int(math.Round(part*float64(h*len(bars)))) - (h-1-y)*len(bars); eighths > 0 {
				row[x] = bars[min(eighths, len(bars))-1]
			}
		}
		lines[y] = string(row)
	}
	return lines
}
