package ladder

import (
	"slices"
	"strconv"

	"github.com/charmbracelet/x/ansi"

	"bellwether/tui/draw"
)

// Compact draws a ladder without a selection into at most h lines of w columns. Where
// rows do not fit, it shows the last ones.
func (l Ladder) Compact(w, h int) []string {
	l.Rows = countRetransmissions(l.Rows)
	p := Picture{Ladder: l}
	if len(l.Rows) == 0 || h <= headLines {
		return nil
	}
	if p.Top = max(0, len(l.Rows)-p.Page(h)); p.Top > 0 {
		p.Notes[1] = draw.Cell{Text: strconv.Itoa(p.Top) + " earlier", Style: draw.Dim}
	}
	w += markWidth // that column is cut off again
	columns := p.compactLayout(w)
	lines := p.head(columns, w)
	for i := p.Top; i < len(l.Rows); i++ {
		lines = append(lines, p.row(columns, i, false, w))
	}
	for i, line := range lines {
		lines[i] = ansi.TruncateLeft(line, markWidth, "")
	}
	return lines
}

// countRetransmissions makes one row of consecutive retransmissions of a message.
func countRetransmissions(rows []Row) (out []Row) {
	for _, r := range rows {
		if n := len(out) - 1; r.Again && n >= 0 && out[n].same == r.same && slices.Equal(out[n].Way, r.Way) {
			out[n].copies++
			continue
		}
		if r.Again {
			r.copies = 1
		}
		out = append(out, r)
	}
	return out
}

// compactLayout gives up the times, and then the space between lanes, before any lane.
func (p Picture) compactLayout(w int) layout {
	const leastText, usualText, leastPitch = 12, 20, 3
	n := max(1, len(p.Ladder.Lanes))
	l := p.layout(w)
	if len(l.lanes) == n && (l.time || l.text >= usualText) {
		return l
	}
	room := w - markWidth
	l = layout{pitch: max(leastPitch, min(maxPitch, (room-leastText)/n))}
	l.lanes = p.shown(max(2, min(n, (room-leastText)/l.pitch)))
	l.text = max(leastText, room-len(l.lanes)*l.pitch)
	return l
}
