package sheet

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Kind is what a row beside the header is.
type Kind int

// The kinds of rows.
const (
	Record Kind = iota // with Row.Err, one that cannot be read
	Title              // above the header
	Remark             // a comment or a total
	Note               // a sentence below the last record
)

// Body reads the rows of a table with a header.
type Body[C ~int] struct {
	// Filled tells for each name of the header whether a record so far has a value there.
	Filled []bool
	// Repeated is the line of the first repetition of the header; 0: none.
	Repeated int

	h      *Header[C]
	width  int  // of the first record
	uneven bool // the records differ in width
}

// Body returns a reader for one pass through the rows.
func (h *Header[C]) Body() *Body[C] { return &Body[C]{Filled: make([]bool, len(h.Names)), h: h} }

// Rows yields all rows but the header, its repetitions, empty rows and rules. A Note that
// a record follows may be a broken record, and is yielded again as that.
func (b *Body[C]) Rows(yield func(Kind, Row) bool) {
	h := b.h
	note, gap := 0, false // since the last record: the line of a note, and an empty row
	for row := range h.Table.Rows {
		kind := Record
		switch {
		case row.Line == h.Line:
			continue
		case row.Err == nil && isDecoration(row.Cells):
			gap = b.width > 0
			continue
		case row.Line < h.Line:
			kind = Title
		case row.Err != nil:
		case h.repeatedBy(row.Cells):
			note, b.Repeated = 0, cmp.Or(b.Repeated, row.Line)
			continue
		case h.isRemark(row.Cells):
			kind = Remark
		case b.width > 0 && h.isNote(row, gap || note > 0):
			kind, note = Note, row.Line
		default:
			if note > 0 && !yield(Record, Row{Line: note, Err: errNoteAmongRecords}) {
				return
			}
			row.Err, note, gap = b.check(row.Cells), 0, false
		}
		if !yield(kind, row) {
			return
		}
	}
}

const errNoteAmongRecords = FormatError("this row has only text, but the table goes on below it; complete the row, or remove it")

// check returns why the cells of a record do not fit the header.
func (b *Body[C]) check(cells []Cell) error {
	h := b.h
	isText := h.Table.Worksheet == ""
	for i, cell := range cells {
		if i >= len(h.Names) {
			if cell.Text != "" && isText {
				return h.widthError(len(cells))
			}
			continue
		}
		if b.Filled[i] = b.Filled[i] || cell.Text != ""; !cell.Uncomputed {
			continue
		}
		if _, known := h.Column(i); known {
			return fmt.Errorf("the column %s has a formula without its value; open the workbook in a spreadsheet, recalculate it and save it", h.Heading(i))
		}
	}
	if isText && slices.ContainsFunc(h.Names[min(len(cells), len(h.Names)):], func(name string) bool { return name != "" }) {
		return h.widthError(len(cells))
	}
	if b.width == 0 {
		b.width = len(cells)
	}
	b.uneven = b.uneven || isText && len(cells) != b.width
	return nil
}

// Shifted returns the fault of a record with that many cells, once all rows are read. An
// empty cell too many is a separator at the end of each line only if each line has it.
// Otherwise a separator inside a value has shifted the cells behind it.
func (b *Body[C]) Shifted(width int) error {
	if b.uneven && width > len(b.h.Names) {
		return b.h.widthError(width)
	}
	return nil
}

// Unknown reports whether the column with an index has a name or a value, but no meaning.
func (b *Body[C]) Unknown(i int) bool {
	_, known := b.h.Column(i)
	return !known && (b.h.Names[i] != "" || b.Filled[i])
}

func (h *Header[C]) widthError(width int) error {
	if width > len(h.Names) {
		return fmt.Errorf("there are %d columns; write %d, as in line %d, and put a value with a separator in quotes", width, len(h.Names), h.Line)
	}
	return fmt.Errorf("there are %d columns; write %d, as in line %d", width, len(h.Names), h.Line)
}

var (
	total = regexp.MustCompile(`^(?i:(grand |sub)?totals?|sum|summe|gesamt|count):?$`)
	// What database clients print below a table, and the fence around pasted text.
	footer = regexp.MustCompile("^(\\(\\d+ rows?\\)|\\d+ rows? in set.*|```\\w*)$")
)

// IsTotal reports whether text is the label of a row of sums.
func IsTotal(text string) bool { return text >= "A" && total.MatchString(text) }

// isDecoration reports whether a row is empty, a rule, or a footer. A lone + is a prefix.
func isDecoration(cells []Cell) bool {
	return len(cells) == 1 && strings.ContainsAny(cells[0].Text, " `") && footer.MatchString(cells[0].Text) ||
		!slices.ContainsFunc(cells, func(c Cell) bool { return c.Text == "+" || strings.Trim(c.Text, "-+=: \x1a") != "" })
}

// repeatedBy reports whether a row is the header again, as in concatenated files.
func (h *Header[C]) repeatedBy(cells []Cell) bool {
	return slices.EqualFunc(h.Names, cells, func(name string, c Cell) bool { return name == Trim(c.Text) })
}

// isRemark reports whether a row is a comment or a total. In another column than
// the key's, such a word may be a name or a password.
func (h *Header[C]) isRemark(cells []Cell) bool {
	first := cells[0].Text
	if _, at := h.Key(cells); at > 0 {
		return false
	}
	return IsTotal(first) || strings.HasPrefix(first, "#") && !FormulaError(first)
}

// isNote reports whether a row is a sentence, which its commas may have split. Unless it
// is set apart from the records, it must be longer than a name, and the file must not
// end in it: that is how a file looks that was cut off.
func (h *Header[C]) isNote(row Row, apart bool) bool {
	const longestName = 3 // words
	words := 0
	for _, c := range row.Cells {
		if c.Text != "" && !strings.Contains(c.Text, " ") {
			return false
		}
		words = max(words, strings.Count(c.Text, " ")+1)
	}
	key, _ := h.Key(row.Cells)
	return !h.format.IsKey(key) && (apart || words > longestName && !row.Unterminated)
}
