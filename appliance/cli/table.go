package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"bellwether/tui/draw"
)

// print writes v as JSON.
func (a *app) print(v any) error {
	var text bytes.Buffer
	enc := json.NewEncoder(&text)
	enc.SetIndent("", "  ")
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return err
	}
	_, err := a.out.Write(controls.ReplaceAllFunc(text.Bytes(), func(c []byte) []byte { return fmt.Appendf(nil, `\u%04x`, bytes.Runes(c)[0]) }))
	return err
}

// controls are left unescaped by encoding/json, though U+009B begins an escape
// sequence, and the bidirectional ones reorder the rest of a line.
var controls = regexp.MustCompile(`[\x{7f}-\x{9f}\x{202a}-\x{202e}\x{2066}-\x{2069}]`)

// table aligns rows under their heads. Where it is wider than its terminal no row
// is broken: times and identities are shortened, columns that can be spared go, and the widest
// texts are cut; a single row is shown whole, a line for each column.
type table struct {
	w     io.Writer
	width int     // of the terminal; 0: there is none
	rows  [][]any // strings, times and identities; the first are the heads
	spare []string
	empty []string // heads of the columns that are left out if they have no value
	key   string   // head of the column that is not cut
}

// uriCell is a cell with a URI, of which a narrow table shows the user part.
type uriCell string

// newTable makes a table for any width.
func newTable(w io.Writer, heads ...string) *table {
	t := &table{w: w}
	row := make([]any, len(heads))
	for i, h := range heads {
		row[i] = h
	}
	t.rows = append(t.rows, row)
	return t
}

// table makes one that fits the terminal.
func (a *app) table(w io.Writer, heads ...string) *table {
	t := newTable(w, heads...)
	if tty, ok := a.direct.(*os.File); ok && isTerminal(tty) {
		t.width, _ = size(tty)
	}
	return t
}

// spared names the columns that can be spared, the least important first.
func (t *table) spared(heads ...string) *table {
	t.spare = heads
	return t
}

// keyed names the column by which a row is told to other commands: it is not cut.
func (t *table) keyed(head string) *table {
	t.key = head
	return t
}

// optional names the columns that are left out if they have no value.
func (t *table) optional(heads ...string) *table {
	t.empty = heads
	return t
}

// add adds a row; empty cells become a dash.
func (t *table) add(cells ...any) {
	row := make([]any, len(cells))
	for i, c := range cells {
		if at, ok := c.(time.Time); ok && !at.IsZero() {
			row[i] = at
		} else if id, _ := c.(uriCell); id != "" {
			row[i] = uriCell(clean(string(id)))
		} else if !ok {
			row[i] = clean(fmt.Sprint(c))
		}
		if row[i] == nil || row[i] == "" {
			row[i] = "-"
		}
	}
	t.rows = append(t.rows, row)
}

func (t *table) end() error {
	for _, head := range t.empty {
		if i := slices.Index(t.rows[0], any(head)); i >= 0 && !slices.ContainsFunc(t.rows[1:], func(row []any) bool { return row[i] != "-" }) {
			for n := range t.rows {
				t.rows[n] = slices.Delete(t.rows[n], i, i+1)
			}
		}
	}
	rows := t.text(false)
	if t.width > 0 && sum(widths(rows)) > t.width {
		if len(rows) == 2 {
			rows = transposed(rows)
		} else {
			rows = t.narrow(t.text(true))
		}
	}
	wide := widths(rows)
	var out strings.Builder
	for _, row := range rows {
		for i, c := range row {
			out.WriteString(c)
			if i < len(row)-1 {
				out.WriteString(strings.Repeat(" ", wide[i]-draw.Width(c)))
			}
		}
		out.WriteByte('\n')
	}
	_, err := io.WriteString(t.w, out.String())
	return err
}

// text is what the cells show.
func (t *table) text(short bool) [][]string {
	rows := make([][]string, len(t.rows))
	for i, row := range t.rows {
		for _, c := range row {
			rows[i] = append(rows[i], cellText(c, short))
		}
	}
	return rows
}

func cellText(cell any, short bool) string {
	switch c := cell.(type) {
	case time.Time:
		if short {
			return c.Local().Format("01-02 15:04:05")
		}
		return stamp(c)
	case uriCell:
		if user, _, ok := strings.Cut(string(c), "@"); short && ok {
			return strings.TrimPrefix(user, "sip:") + "@…"
		}
	}
	return fmt.Sprint(cell)
}

// narrow makes rows fit the terminal.
func (t *table) narrow(rows [][]string) [][]string {
	for _, head := range t.spare {
		if sum(widths(rows)) <= t.width {
			return rows
		}
		i := slices.Index(rows[0], head)
		for n := range rows {
			rows[n] = slices.Delete(rows[n], i, i+1)
		}
	}
	wide, key := widths(rows), slices.Index(rows[0], t.key)
	for sum(wide) > max(t.width, len(wide)*(gap+1)) {
		widest := -1
		for i, w := range wide {
			if i != key && (widest < 0 || w > wide[widest]) {
				widest = i
			}
		}
		if widest < 0 || wide[widest] <= gap+1 {
			break
		}
		wide[widest]--
	}
	for _, row := range rows {
		for i, c := range row {
			room := wide[i]
			if i < len(row)-1 {
				room -= gap
			}
			row[i] = cut(c, room)
		}
	}
	return rows
}

// cut makes text at most as wide as there is room.
func cut(s string, room int) string { return draw.Cut(s, max(room, 1)) }

const gap = 2 // columns between cells

// widths are those of the columns, with the gap behind all but the last.
func widths(rows [][]string) []int {
	wide := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, c := range row {
			n := draw.Width(c)
			if i < len(row)-1 {
				n += gap
			}
			wide[i] = max(wide[i], n)
		}
	}
	return wide
}

func sum(all []int) (n int) {
	for _, w := range all {
		n += w
	}
	return n
}

// transposed makes columns rows.
func transposed(rows [][]string) [][]string {
	out := make([][]string, len(rows[0]))
	for _, row := range rows {
		for i, c := range row {
			out[i] = append(out[i], c)
		}
	}
	return out
}

// clean makes text harmless for a terminal.
func clean(s string) string { return draw.Clean(s) }

func yes(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
