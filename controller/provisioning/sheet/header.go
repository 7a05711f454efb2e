package sheet

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
)

// Format describes a kind of table. C numbers its columns from 0.
type Format[C ~int] struct {
	// Names has the name of each column, then the other names that it is known by.
	Names [][]string
	// Keys are the columns that identify a record; the first that a row fills counts.
	Keys []C
	// IsKey reports whether a text has the form of a key, so that its row is no note.
	IsKey func(string) bool
	// Rank, if not nil, decides between two names for one column that both have values: the higher wins.
	Rank func(c C, name string) int
}

// Header is the row that names the columns of a table.
type Header[C ~int] struct {
	Table Table
	Line  int
	Names []string
	Index map[C]int // into Names; empty if no row names a column
	Empty bool      // the table has no value at all

	format *Format[C]
	byName map[string]C
	twice  []int // indexes of names whose column has another name
	filled int   // how many names are not empty
}

const (
	maxNameBytes = 64  // of what is taken for the name of a column
	maxTitleRows = 100 // with text, above a header
)

// Fold drops from a name its letter case, its punctuation and a remark in brackets.
func Fold(name string) string {
	if len(name) > maxNameBytes {
		return ""
	}
	name, _, _ = strings.Cut(name, "(")
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, name)
}

// Headers returns the header of each worksheet, or that of the best way to split a text,
// and the first of them that names the most columns.
func (f *Format[C]) Headers(file File) (all []Header[C], best Header[C]) {
	byName := map[string]C{}
	for c, names := range f.Names {
		for _, name := range names {
			byName[Fold(name)] = C(c)
		}
	}
	best = Header[C]{Empty: true, format: f}
	for _, t := range file.Tables {
		h := f.find(t, byName)
		if best.Empty || h.score() > best.score() || t.Worksheet == "" && h.beats(best) {
			best = h
		}
		if all = append(all, h); t.Worksheet == "" {
			all = []Header[C]{best}
		}
	}
	return all, best
}

// find returns the row that names the most columns; of several, the first of the widest.
func (f *Format[C]) find(t Table, byName map[string]C) Header[C] {
	best, rows := Header[C]{Table: t, Empty: true, format: f}, 0
	for row := range t.Rows {
		if row.Err == nil && isDecoration(row.Cells) {
			continue
		}
		h := Header[C]{Table: t, Line: row.Line, Index: map[C]int{}, format: f, byName: byName}
		for i, cell := range row.Cells {
			if h.Names = append(h.Names, Trim(cell.Text)); h.Names[i] != "" {
				h.filled++
			}
			if c, known := h.Column(i); known && h.Has(c) {
				h.twice = append(h.twice, i)
			} else if known {
				h.Index[c] = i
			}
		}
		if best.Empty = false; row.Err == nil && h.beats(best) {
			best = h
		}
		// The rows below a complete header are records, whatever they hold.
		if rows++; rows > maxTitleRows || best.Has(f.Keys...) && len(best.Index) > 1 {
			break
		}
	}
	return best
}

// score prefers a header with a key to any without.
func (h *Header[C]) score() int {
	if h.Has(h.format.Keys...) {
		return len(h.Index) + len(h.format.Names)
	}
	return len(h.Index)
}

func (h *Header[C]) beats(other Header[C]) bool {
	return h.score() > other.score() || h.score() == other.score() && h.filled > other.filled
}

// Column returns the meaning of the name with an index.
func (h *Header[C]) Column(i int) (c C, known bool) {
	c, known = h.byName[Fold(h.Names[i])]
	return c, known
}

// Has reports whether h has any of the columns.
func (h *Header[C]) Has(columns ...C) bool {
	return slices.ContainsFunc(columns, func(c C) bool { _, ok := h.Index[c]; return ok })
}

// Heading returns the name of a column as the file has it, on one line and without a
// remark in brackets.
func (h *Header[C]) Heading(i int) string {
	name, _, _ := strings.Cut(h.Names[i], "(")
	return strings.Join(strings.FieldsFunc(name, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }), " ")
}

// Resolve chooses, of two names for one column, the one that has values, or else the higher rank. It returns the
// faults that remain: a column that is given twice, or misspelt.
func (h *Header[C]) Resolve() (faults []error) {
	body := h.Body()
	if len(h.twice) > 0 {
		body.Rows(func(Kind, Row) bool { return true })
	}
	for _, i := range h.twice {
		c, _ := h.Column(i)
		lead := 0
		if rank := h.format.Rank; rank != nil {
			lead = rank(c, h.Names[i]) - rank(c, h.Names[h.Index[c]])
		}
		switch first, second := h.Heading(h.Index[c]), h.Heading(i); {
		case first == second && lead == 0:
			faults = append(faults, fmt.Errorf("the column %s appears twice; write it once", first))
		case !body.Filled[i]:
		case !body.Filled[h.Index[c]], lead > 0:
			h.Index[c] = i
		case lead == 0:
			faults = append(faults, fmt.Errorf("the columns %s and %s both mean %s; remove or rename one of them", first, second, h.format.Names[c][0]))
		}
	}
	for i, name := range h.Names {
		if c, ok := h.misspelt(i); ok && !h.Has(c) {
			faults = append(faults, fmt.Errorf("there is no column %q; write %s", name, h.format.Names[c][0]))
		}
	}
	return faults
}

// misspelt finds the column whose name is one typing error from an unknown name. To
// ignore such a column would silently lose its values. Short names are too close
// to other words: IMEI is no IMSI.
func (h *Header[C]) misspelt(i int) (C, bool) {
	if _, known := h.Column(i); !known {
		for c, names := range h.format.Names {
			if own := Fold(names[0]); len(own) > 4 && oneEditApart(Fold(h.Names[i]), own) {
				return C(c), true
			}
		}
	}
	return 0, false
}

// oneEditApart reports whether one inserted, dropped, replaced or swapped byte makes a into b.
func oneEditApart(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return len(a) <= 1 && len(b) <= 1 || len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
}

// Key returns the cell that identifies the record of a row, and its index; -1: none.
func (h *Header[C]) Key(cells []Cell) (string, int) {
	for _, c := range h.format.Keys {
		if i, ok := h.Index[c]; ok && i < len(cells) && cells[i].Text != "" {
			return cells[i].Text, i
		}
	}
	return "", -1
}

var hexDigits = regexp.MustCompile(`[0-9A-Fa-f]{8}`)

// List names some columns for a message. One whose name may be a secret is given by its number.
func (h *Header[C]) List(wanted func(i int) bool) string {
	const maxListed = 30
	var names []string
	for i, name := range h.Names {
		if !wanted(i) {
			continue
		}
		if len(names) == maxListed {
			return strings.Join(names, ", ") + " and more"
		}
		if Fold(name) == "" || hexDigits.MatchString(name) {
			name = fmt.Sprintf("column %d", i+1)
		}
		names = append(names, name)
	}
	return strings.Join(names, ", ")
}
