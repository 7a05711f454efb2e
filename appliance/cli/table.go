package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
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

// table aligns rows under their heads. Where it is wider than its terminal, it takes these steps
// until it fits:
//
//  1. Columns without a value are left out.
//  2. Times lose their year and zone, and identities their domain.
//  3. The columns that can be spared are left out.
//  4. The widest columns are cut, as far as cutTo allows, but not the first and not the key.
//  5. Columns are left out from the right, up to the key.
//
// From step 2 on, a last line says what is missing. A table that does not fit even so, or has a
// single row, is shown whole, with a line for each cell.
type table struct {
	w     io.Writer
	width int     // of the terminal; 0: there is none
	rows  [][]any // strings, times and identities; the first are the heads
	spare []string
	empty []string // heads of the columns that are left out if they have no value
	key   string   // head of the column that is always whole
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
	t.width = a.width()
	return t
}

// spared names the columns that can be spared, the least important first.
func (t *table) spared(heads ...string) *table {
	t.spare = heads
	return t
}

// keyed names the column by which a row is told to other commands: it is always whole.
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
	t.dropEmpty(t.empty)
	_, err := io.WriteString(t.w, t.fitted())
	return err
}

// dropEmpty leaves out those of some columns that have no value.
func (t *table) dropEmpty(heads []string) {
	for _, head := range heads {
		if i := slices.Index(t.rows[0], any(head)); i >= 0 && !slices.ContainsFunc(t.rows[1:], func(row []any) bool { return row[i] != "-" }) {
			dropColumn(t.rows, i)
		}
	}
}

func dropColumn[T any](rows [][]T, i int) {
	for n := range rows {
		rows[n] = slices.Delete(rows[n], i, i+1)
	}
}

// fitted is the table as its terminal shows it.
func (t *table) fitted() string {
	whole := t.text(false)
	switch {
	case t.width == 0 || t.fits(widths(whole)):
		return aligned(whole)
	case len(whole) == 1:
		return fold(aligned(whole), t.width)
	case len(whole) == 2:
		return fold(records(whole), t.width)
	}
	t.dropEmpty(whole[0][1:])
	if rows := t.text(false); t.fits(widths(rows)) {
		return aligned(rows)
	}
	rows, missing := t.narrow(t.text(true))
	if !t.fits(widths(rows)) {
		return fold(records(whole), t.width)
	}
	hint := "Add --wide to see all.\n"
	if len(missing) > 0 {
		hint = "Not shown: " + strings.Join(missing, ", ") + ". " + hint
	}
	return aligned(rows) + fold(hint, t.width)
}

func (t *table) fits(wide []int) bool { return sum(wide)+gap*(len(wide)-1) <= t.width }

// records has a paragraph for each row, with a line for each cell.
func records(rows [][]string) string {
	var all []string
	for _, row := range rows[1:] {
		all = append(all, aligned(transposed([][]string{rows[0], row})))
	}
	return strings.Join(all, "\n")
}

// aligned has a line for each row.
func aligned(rows [][]string) string {
	wide := widths(rows)
	var out strings.Builder
	for _, row := range rows {
		for i, c := range row {
			out.WriteString(c)
			if i < len(row)-1 {
				out.WriteString(strings.Repeat(" ", wide[i]-draw.Width(c)+gap))
			}
		}
		out.WriteByte('\n')
	}
	return out.String()
}

// text is what the cells show.
func (t *table) text(short bool) [][]string {
	rows := make([][]string, len(t.rows))
	for i, row := range t.rows {
		for n, c := range row {
			rows[i] = append(rows[i], cellText(c, short && !t.isKey(t.rows[0][n])))
		}
	}
	return rows
}

func (t *table) isKey(head any) bool { return t.key != "" && head == t.key }

// userAtDomain matches an identity, unless it has an IP address or a suffix, which tell it from others.
var userAtDomain = regexp.MustCompile(`(?:sip:)?([^\s@]+)@[\w.-]+\.[a-zA-Z]+($|[ ,)])`)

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
	case string:
		if short {
			return userAtDomain.ReplaceAllString(c, "$1@…$2")
		}
	}
	return fmt.Sprint(cell)
}

// narrow takes the steps from the third on, and returns the heads that it has left out.
func (t *table) narrow(rows [][]string) (_ [][]string, missing []string) {
	drop := func(i int) {
		missing = append(missing, rows[0][i])
		dropColumn(rows, i)
	}
	for _, head := range t.spare {
		if i := slices.Index(rows[0], head); i >= 0 && !t.fits(widths(rows)) {
			drop(i)
		}
	}
	wide := t.cutWidths(rows)
	for last := len(wide) - 1; last > 0 && !t.fits(wide) && !t.isKey(rows[0][last]); last-- {
		drop(last)
		wide = t.cutWidths(rows)
	}
	for _, row := range rows {
		for i, c := range row {
			row[i] = cut(c, wide[i])
		}
	}
	return rows, missing
}

// cutTo says in which order columns are cut, and how far. A single word is a name, a number or
// an address, and keeps the width of an IPv4 address with a port.
var cutTo = []struct {
	sentences bool
	least     int
}{{true, 21}, {false, 21}, {true, 16}}

// cutWidths are the widths of the columns after step 4.
func (t *table) cutWidths(rows [][]string) []int {
	wide := widths(rows)
	for _, to := range cutTo {
		var some []int
		for i, head := range rows[0] {
			sentence := func(row []string) bool { return draw.Width(row[i]) > to.least && strings.Contains(row[i], " ") }
			if i > 0 && !t.isKey(head) && slices.ContainsFunc(rows[1:], sentence) == to.sentences {
				some = append(some, i)
			}
		}
		for len(some) > 0 && !t.fits(wide) {
			widest := slices.MaxFunc(some, func(a, b int) int { return wide[a] - wide[b] })
			if wide[widest] <= to.least {
				break
			}
			wide[widest]--
		}
	}
	return wide
}

// cut makes text at most as wide as there is room.
func cut(s string, room int) string { return draw.Cut(s, max(room, 1)) }

const gap = 2 // columns between cells

// widths are those of the columns.
func widths(rows [][]string) []int {
	wide := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, c := range row {
			wide[i] = max(wide[i], draw.Width(c))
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
