package ladder

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/tui/draw"
)

// Picture is how a ladder is looked at.
type Picture struct {
	Ladder Ladder
	Chosen string // ID of a row; unknown: the first one
	Marked string // ID of another one
	Top    int    // row that was shown first
	Left   int    // lane that is shown first where not all fit
	Own    int    // lane that is shown always
	// Notes stand beside the heads of the lanes, where there is room for some words.
	Notes [2]draw.Cell
}

// Widths of the columns.
const (
	markWidth  = 2
	timeWidth  = 13
	sinceWidth = 7
	maxText    = 34
	maxPitch   = 16 // from lane to lane
)

// layout is which columns there are, and how wide.
type layout struct {
	time, since bool
	text        int   // what the message is
	pitch       int   // from lane to lane
	lanes       []int // that are shown
}

func (p Picture) layout(w int) layout {
	n := max(1, len(p.Ladder.Lanes))
	var l layout
	room := 0
	// What helps is there if all lanes fit beside it.
	for _, least := range []layout{{true, true, 24, 9, nil}, {true, true, 20, 7, nil}, {true, false, 16, 6, nil}, {false, true, 12, 5, nil}} {
		l = least
		room = w - l.lead() - l.text
		if room >= n*l.pitch {
			l.pitch = min(maxPitch, room/n)
			l.text = min(maxText, l.text+room-n*l.pitch)
			l.lanes = p.shown(n)
			return l
		}
	}
	l.lanes = p.shown(max(2, min(n, room/l.pitch)))
	return l
}

// lead is how wide the columns before the text are.
func (l layout) lead() int {
	w := markWidth
	if l.time {
		w += timeWidth
	}
	if l.since {
		w += sinceWidth
	}
	return w
}

// shown are n lanes: the own one, and others from the left one of them on.
func (p Picture) shown(n int) []int {
	if len(p.Ladder.Lanes) == 0 {
		return nil
	}
	var out []int
	for i := range p.Ladder.Lanes {
		if i != p.Own {
			out = append(out, i)
		}
	}
	left := max(0, min(p.Left, len(out)+1-n))
	out = append(out[left:min(len(out), left+n-1)], p.Own)
	slices.Sort(out)
	return out
}

// Fits reports whether all lanes are in sight in w columns.
func (p Picture) Fits(w int) bool { return len(p.layout(w).lanes) == len(p.Ladder.Lanes) }

// At is the index of the chosen row; -1 without any.
func (p Picture) At() int {
	if i := p.Ladder.Find(p.Chosen); i >= 0 {
		return i
	}
	return min(0, len(p.Ladder.Rows)-1)
}

// With shows another ladder, such as a newer one. The chosen row stays; where that is
// gone, the last one before it is chosen.
func (p Picture) With(l Ladder) Picture {
	old := p.Ladder
	if p.Ladder = l; l.Find(p.Chosen) >= 0 {
		return p
	}
	if i := old.Find(p.Chosen); i >= 0 {
		for ; i >= 0 && l.Find(old.Rows[i].ID) < 0; i-- {
		}
		if p.Chosen = ""; i >= 0 {
			p.Chosen = old.Rows[i].ID
		}
	}
	return p
}

// Move chooses the row that is n further down, in a picture of w by h. Where its
// arrow is out of sight the lanes move, too.
func (p Picture) Move(n, w, h int) Picture {
	if at := p.At(); at >= 0 {
		p = p.choose(max(0, min(at+n, len(p.Ladder.Rows)-1)), w)
	}
	return p.Show(h)
}

// Click chooses the row at a line of the picture.
func (p Picture) Click(y, w, h int) Picture {
	p = p.Show(h)
	if i := p.Top + y - headLines; y >= headLines && y < h && i < len(p.Ladder.Rows) {
		p = p.choose(i, w)
	}
	return p
}

func (p Picture) choose(i, w int) Picture {
	r := &p.Ladder.Rows[i]
	p.Chosen = r.ID
	n := len(p.layout(w).lanes) - 1 // beside the own one
	for _, lane := range []int{r.last(), r.first()} {
		if lane < 0 || lane == p.Own {
			continue
		}
		if lane > p.Own {
			lane--
		}
		p.Left = max(min(p.Left, lane), lane-n+1)
	}
	return p.Slide(0, w)
}

// first is the leftmost lane of a row, -1 without any; last the rightmost.
func (r *Row) first() int {
	if len(r.Way) == 0 {
		return -1
	}
	return slices.Min(r.Way)
}

func (r *Row) last() int {
	if len(r.Way) == 0 {
		return -1
	}
	return slices.Max(r.Way)
}

// Slide goes n lanes to the right, in a picture that is w columns wide.
func (p Picture) Slide(n, w int) Picture {
	p.Left = max(0, min(p.Left+n, len(p.Ladder.Lanes)-len(p.layout(w).lanes)))
	return p
}

// headLines are the lines above the rows.
const headLines = 2

// Height is how many lines all rows take.
func (p Picture) Height() int { return headLines + len(p.Ladder.Rows) }

// Page is how many rows are shown in h lines.
func (p Picture) Page(h int) int { return max(1, h-headLines) }

// Show moves the rows so that the chosen one is among them in h lines.
func (p Picture) Show(h int) Picture {
	page, at := p.Page(h), p.At()
	p.Top = max(0, min(p.Top, len(p.Ladder.Rows)-page))
	if at >= 0 {
		p.Top = max(min(p.Top, at), at-page+1)
	}
	return p
}

// Lines draws the heads of the lanes and the rows into h lines, each at most w
// columns wide.
func (p Picture) Lines(w, h int) []string {
	p = p.Show(h)
	l := p.layout(w)
	lines := p.head(l, w)
	at := p.At()
	for i := p.Top; i < min(len(p.Ladder.Rows), p.Top+p.Page(h)); i++ {
		lines = append(lines, p.row(l, i, i == at, w))
	}
	return lines[:max(0, min(len(lines), h))]
}

// head names the columns, and the lanes as they are at the first row that is shown.
func (p Picture) head(l layout, w int) []string {
	names := p.Ladder.Names(p.Top)
	hosts, titles := map[string]int{}, map[string]int{} // of phones and servers
	for i, x := range p.Ladder.Lanes {
		if x.outside() {
			hosts[host(draw.Clean(names[i]))]++
			titles[x.Title]++
		}
	}
	var one, two string
	for n, i := range l.lanes {
		x := p.Ladder.Lanes[i]
		title := draw.Clean(x.Title)
		if l.pitch <= len("P-CSCF") && strings.HasSuffix(title, "-CSCF") {
			title = title[:1]
		}
		wide := l.pitch - 1
		if x.Kind == "" && (n+1 == len(l.lanes) || p.Ladder.Lanes[l.lanes[n+1]].Kind != "") {
			wide++ // beside a worker there is room
		}
		one += center(draw.Cut(title, wide), l.pitch)
		name := draw.Clean(names[i])
		if x.outside() && draw.Width(name) >= l.pitch {
			if titles[x.Title] > 1 { // what tells the phones of a user apart
				name = ending(name, l.pitch-1, hosts[host(name)] > 1)
			} else {
				name = ""
			}
		}
		two += center(draw.Cut(name, l.pitch-1), l.pitch)
	}
	lead := strings.Repeat(" ", markWidth)
	if l.time {
		lead += draw.Fit("TIME", timeWidth)
	}
	if l.since {
		lead += draw.Right("DELTA", sinceWidth-1) + " "
	}
	note := func(n draw.Cell, w int) string { return n.Style.In(draw.Fit(draw.Clean(n.Text), w-1)) + " " }
	title := p.Notes[0]
	if long := strings.TrimSpace("MESSAGE " + title.Text); draw.Width(long) < l.text {
		title.Text = long
	}
	lead = draw.Dim.In(lead) + note(title, l.text)
	below := strings.Repeat(" ", markWidth) + note(p.Notes[1], l.lead()+l.text-markWidth)
	return []string{draw.Cut(lead+draw.Strong.In(one), w), draw.Cut(below+draw.Dim.In(two), w)}
}

// host is an address without its port.
func host(address string) string {
	if i := strings.LastIndexByte(address, ':'); i > 0 {
		address = address[:i]
	}
	return strings.Trim(address, "[]")
}

// ending is what tells an address from others in w columns: its port where the host
// is that of others, too, else the end of the host.
func ending(address string, w int, shared bool) string {
	if draw.Width(address) <= w {
		return address
	}
	short := host(address)
	if i := strings.LastIndexByte(address, ':'); shared && i > 0 {
		short = address[i:]
	}
	if draw.Width(short) <= w {
		return short
	}
	runes := []rune(short)
	for len(runes) > 0 && draw.Width(string(runes)) >= w {
		runes = runes[1:]
	}
	return "…" + string(runes)
}

// center puts text over the line of a lane.
func center(text string, pitch int) string {
	before := max(0, pitch/2-draw.Width(text)/2)
	return draw.Fit(strings.Repeat(" ", before)+text, pitch)
}

func (p Picture) row(l layout, i int, chosen bool, w int) string {
	r := &p.Ladder.Rows[i]
	lead := draw.Fit("", markWidth)
	switch {
	case chosen:
		lead = draw.Fit("▶", markWidth)
	case r.ID == p.Marked:
		lead = draw.Fit("●", markWidth)
	}
	if l.time {
		at := ""
		if r.What != Handed {
			at = r.At.Format("15:04:05.000")
		}
		lead += draw.Fit(at, timeWidth)
	}
	if l.since {
		since := ""
		if i > 0 && r.What != Handed {
			since = "+" + short(r.Since)
		}
		lead += draw.Right(since, sinceWidth-1) + " "
	}
	var before, arrow, after string // the lanes; the arrow stands out
	style := draw.Warn
	switch r.What {
	case Event:
		arrow = "── " + draw.Clean(r.Text) + " "
		arrow += strings.Repeat("─", max(0, w-draw.Width(lead+arrow)))
	case Handed:
		lead += draw.Fit("served by:", l.text)
		arrow = p.handed(l, r)
	default:
		style = look(r)
		lead += draw.Fit(r.label(l.text-1), l.text)
		before, arrow, after = p.arrow(l, r)
	}
	if chosen {
		return draw.Chosen.In(draw.Fit(lead+before+arrow+after, w))
	}
	return draw.Cut(style.In(lead)+draw.Dim.In(before)+style.In(arrow)+draw.Dim.In(after), w)
}

// label says what a message is, in w columns. What it belongs to is only there as a
// whole.
func (r *Row) label(w int) string {
	text := draw.Clean(r.Text)
	if r.copies > 0 {
		text += " x" + strconv.Itoa(r.copies)
	} else if r.Again {
		if text += " retransmission"; draw.Width(text) > w {
			text = strings.TrimSuffix(text, "mission") + "."
		}
	}
	if long := text + "  " + draw.Clean(r.More); r.More != "" && draw.Width(long) <= w {
		return long
	}
	return draw.Cut(text, w)
}

// look is the style of a message, which its text tells, too.
func look(r *Row) draw.Style {
	switch {
	case r.Again:
		return draw.Dim
	case r.Status == 0:
		return draw.Strong
	case r.Status < 200:
		return draw.Normal
	case r.Status < 300:
		return draw.Good
	case r.Status < 500:
		return draw.Warn
	}
	return draw.Bad
}

// arrow draws the lanes with the way of a message, in three parts: the second is
// the way.
func (p Picture) arrow(l layout, r *Row) (before, arrow, after string) {
	line := make([]rune, len(p.Ladder.Lanes)*l.pitch)
	for i := range line {
		line[i] = ' '
	}
	bar := func(lane int) int { return lane*l.pitch + l.pitch/2 }
	for i := range p.Ladder.Lanes {
		line[bar(i)] = '│'
	}
	stroke := '─'
	if r.Again {
		stroke = '·'
	}
	for n, from := range r.Way[:len(r.Way)-1] {
		a, b := bar(from), bar(r.Way[n+1])
		for i := min(a, b) + 1; i < max(a, b); i++ {
			line[i] = stroke
		}
		switch {
		case a == b:
			line[a] = '●'
		case a < b:
			line[a], line[b-1] = '├', '▶'
		default:
			line[b+1], line[a] = '◀', '┤'
		}
	}
	first, last := bar(r.first()), bar(r.last())
	for _, lane := range l.lanes {
		for i := lane * l.pitch; i < (lane+1)*l.pitch; i++ {
			switch c := string(line[i]); {
			case i < first:
				before += c
			case i <= last:
				arrow += c
			default:
				after += c
			}
		}
	}
	return before, arrow, after
}

// handed draws the lanes with the new name of one.
func (p Picture) handed(l layout, r *Row) string {
	var s string
	for _, lane := range l.lanes {
		name := "│"
		if lane == r.Way[0] {
			name = draw.Cut(draw.Clean(r.Text), l.pitch-1)
		}
		s += center(name, l.pitch)
	}
	return s
}

// short writes a time in at most five characters.
func short(d time.Duration) string {
	switch {
	case d < 0:
		return "0"
	case d < 9950*time.Microsecond:
		return strconv.FormatFloat(float64(d)/float64(time.Millisecond), 'f', 1, 64) + "ms"
	case d < time.Second:
		return strconv.FormatInt(d.Milliseconds(), 10) + "ms"
	case d < 99950*time.Millisecond:
		return strconv.FormatFloat(d.Seconds(), 'f', 1, 64) + "s"
	case d < 100*time.Minute:
		return strconv.Itoa(int(d.Minutes())) + "min"
	}
	return strconv.Itoa(min(int(d.Hours()), 9999)) + "h"
}
