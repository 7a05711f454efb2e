package sheet

import (
	"encoding/xml"
	"slices"
)

// position is a cell of a worksheet, from 1.
type position struct {
	row, column int32
	zero        bool // its value is 0
}

// formulas finds the formulas that no spreadsheet has computed. A script that writes one
// leaves its value out, or writes 0 and asks for a calculation when the file is opened.
type formulas struct {
	suspects    map[string][]position // by part, in order
	ids         map[string]string     // of the relationship of each worksheet
	parts       map[string]string     // by relationship
	recalculate bool

	cell struct{ formula, text, element, value, zero bool } // what the open cell has
}

func newFormulas() formulas {
	return formulas{suspects: map[string][]position{}, ids: map[string]string{}, parts: map[string]string{}}
}

func (f *formulas) start(e xml.StartElement) {
	switch c := &f.cell; e.Name.Local {
	case "c":
		c.formula, c.element, c.value, c.zero = false, false, false, false
		c.text = attribute(e, "t") == "str"
	case "f":
		c.formula = true
	case "v":
		c.element = true
	case "is":
		c.value = true
	case "sheet":
		f.ids[attribute(e, "name")] = attribute(e, "id")
	case "calcPr":
		f.recalculate = slices.Contains([]string{"1", "true"}, attribute(e, "fullCalcOnLoad"))
	}
}

func (f *formulas) value(text []byte) { f.cell.value, f.cell.zero = true, string(text) == "0" }

func (f *formulas) endCell(part string, row, column int) {
	c := f.cell
	computed := c.value || c.text && c.element // the result may be an empty text
	if c.formula && column > 0 && (!computed || c.zero) {
		f.suspects[part] = append(f.suspects[part], position{int32(row), int32(column), c.zero})
	}
}

// uncomputed returns those of a worksheet, in order.
func (f *formulas) uncomputed(worksheet string) []position {
	part := f.parts[f.ids[worksheet]]
	f.suspects[part] = slices.DeleteFunc(f.suspects[part], func(p position) bool { return p.zero && !f.recalculate })
	return f.suspects[part]
}

// markUncomputed marks the first positions that lie in a row, and returns the others.
func markUncomputed(row *Row, all []position) []position {
	for ; len(all) > 0 && int(all[0].row) <= row.Line; all = all[1:] {
		for len(row.Cells) < int(all[0].column) {
			row.Cells = append(row.Cells, Cell{})
		}
		row.Cells[all[0].column-1] = Cell{Text: "#N/A", Uncomputed: true}
	}
	return all
}
