package draw

import (
	"slices"
	"strings"
)

// Column is the head of a table's column, and how it may give way.
type Column struct {
	Title string
	Right bool // figures
	// Spare tells in what order columns are left out where there is no room: the
	// highest first; those with 0, and the one that is sorted by, stay and are cut.
	Spare int
	Max   int // widest it gets; 0: as its text
	// Least is for long text: it is cut down to this before other columns are left
	// out for it, and takes the room that is left then. 0: it is not.
	Least int
	// Optional leaves it out while no row has a text in it.
	Optional bool
}

// Cell is one field of a row. Its text is made harmless when it is drawn.
type Cell struct {
	Text  string
	Style Style
}

// Text makes a cell of plain text.
func Text(s string) Cell { return Cell{Text: s} }

// Row is one line of a table.
type Row struct {
	ID    string // stays the same while the rows around it change
	Cells []Cell // by column
}

// Table draws rows under their heads.
type Table struct {
	Columns []Column
	Rows    []Row  // those to be shown
	Chosen  string // ID of the marked row
	Sorted  int    // column that the rows are sorted by; -1: none
	Down    bool   // the largest first
}

const gap = 2 // columns between cells

// Lines draws the head and all rows, each exactly w columns wide. A row begins
// with a mark, so that the chosen one is seen without colours.
func (t Table) Lines(w int) []string {
	shown, wide := t.fit(w - gap)
	lines := make([]string, 0, len(t.Rows)+1)
	var head strings.Builder
	head.WriteString(strings.Repeat(" ", gap))
	for n, i := range shown {
		title := t.title(i)
		if t.Columns[i].Right {
			title = Right(title, wide[n])
		} else {
			title = Fit(title, wide[n])
		}
		head.WriteString(title)
		if n < len(shown)-1 {
			head.WriteString(strings.Repeat(" ", gap))
		}
	}
	lines = append(lines, Dim.In(Fit(head.String(), w)))
	for _, row := range t.Rows {
		lines = append(lines, t.line(row, shown, wide, w))
	}
	return lines
}

func (t Table) title(i int) string {
	c := t.Columns[i]
	if i != t.Sorted {
		return c.Title
	}
	if t.Down {
		return c.Title + "▼"
	}
	return c.Title + "▲"
}

func (t Table) line(row Row, shown, wide []int, w int) string {
	chosen := t.Chosen != "" && row.ID == t.Chosen
	var b strings.Builder
	mark := "  "
	if chosen {
		mark = "▶ "
	}
	b.WriteString(mark)
	for n, i := range shown {
		text, style := "", Normal
		if i < len(row.Cells) {
			text, style = Clean(row.Cells[i].Text), row.Cells[i].Style
		}
		if t.Columns[i].Right {
			text = Right(text, wide[n])
		} else {
			text = Fit(text, wide[n])
		}
		if !chosen { // one style for the whole row
			text = style.In(text)
		}
		b.WriteString(text)
		if n < len(shown)-1 {
			b.WriteString(strings.Repeat(" ", gap))
		}
	}
	line := Fit(b.String(), w)
	if chosen {
		return Chosen.In(line)
	}
	return line
}

// fit chooses the columns that are shown, and how wide each is.
func (t Table) fit(room int) (shown, wide []int) {
	natural := make([]int, len(t.Columns))
	text := make([]int, len(t.Columns)) // of columns that are cut first
	for i, c := range t.Columns {
		if c.Optional && !slices.ContainsFunc(t.Rows, func(r Row) bool { return i < len(r.Cells) && r.Cells[i].Text != "" }) {
			continue
		}
		natural[i] = Width(t.title(i))
		for _, r := range t.Rows {
			if i < len(r.Cells) {
				natural[i] = max(natural[i], Width(Clean(r.Cells[i].Text)))
			}
		}
		if c.Max > 0 {
			natural[i] = min(natural[i], max(c.Max, Width(t.title(i))))
		}
		if c.Least > 0 {
			text[i], natural[i] = natural[i], min(natural[i], max(c.Least, Width(t.title(i))))
		}
		shown = append(shown, i)
	}
	total := func() int {
		sum := gap * max(0, len(shown)-1)
		for _, i := range shown {
			sum += natural[i]
		}
		return sum
	}
	for total() > room {
		worst := -1
		for n, i := range shown {
			if t.Columns[i].Spare > 0 && i != t.Sorted && (worst < 0 || t.Columns[i].Spare > t.Columns[shown[worst]].Spare) {
				worst = n
			}
		}
		if worst < 0 {
			break
		}
		shown = slices.Delete(shown, worst, worst+1)
	}
	for _, i := range shown {
		natural[i] += max(0, min(room-total(), text[i]-natural[i]))
		wide = append(wide, natural[i])
	}
	for over := total() - room; over > 0; over-- {
		i := slices.Index(wide, slices.Max(wide))
		if wide[i] <= 1 {
			break
		}
		wide[i]--
	}
	return shown, wide
}
