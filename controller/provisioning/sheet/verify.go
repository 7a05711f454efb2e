package sheet

import (
	"archive/zip"
	"encoding/xml"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"
	"golang.org/x/net/html/charset"
)

// Limits of a whole workbook. A few bytes of XML can cost excelize hundreds, so the
// unpacked size alone does not bound time and memory.
const (
	maxCells    = 5_000_000 // with the empty rows and cells before them; also of shared strings
	maxElements = 2_000_000 // beside those of cells and shared strings
	maxSheets   = 1000
	maxToken    = 8 << 20 // bytes of one tag or text
	maxDepth    = 100
)

const sharedStringsPart = "xl/sharedstrings.xml"

func tooLarge(limit int64, of string) error {
	return FormatError(fmt.Sprintf("this .xlsx workbook has more than %d %s; save it as CSV", limit, of))
}

// verifier reads a workbook before excelize does, which ignores wrong checksums and
// takes malformed XML for the end of a worksheet.
type verifier struct {
	limit      int64 // bytes unpacked
	wellFormed map[string]bool
	needed     []string // worksheets and styles that a relationship names
	shared     []int64  // size of each shared string
	sharedUsed int64    // bytes of shared strings, counted for each cell that uses one
	formulas   formulas

	cells, elements, sheets int
	row, column             int // of the last cell
}

// verify refuses a workbook that is damaged or exceeds a limit. Its error is a FormatError.
func (v *verifier) verify(parts []*zip.File) error {
	left := uint64(v.limit)
	for _, f := range parts {
		if f.UncompressedSize64 > left {
			return tooLarge(v.limit>>20, "MiB unpacked")
		}
		left -= f.UncompressedSize64
	}
	for _, first := range []bool{true, false} { // cells refer to the shared strings
		for _, f := range parts {
			name := partName(f.Name)
			if first != (name == sharedStringsPart) {
				continue
			}
			if err := v.part(name, f); err != nil {
				return err
			}
		}
	}
	if slices.ContainsFunc(v.needed, func(name string) bool { return !v.wellFormed[name] }) {
		return errDamaged
	}
	return nil
}

// partName is the name under which excelize knows a part.
func partName(name string) string {
	if name = strings.ReplaceAll(name, `\`, "/"); strings.EqualFold(name, sharedStringsPart) {
		return sharedStringsPart
	}
	return name
}

// part reads a part to its end, where archive/zip compares the checksum. A part that
// nothing needs, such as a picture, may be other than XML.
func (v *verifier) part(name string, f *zip.File) error {
	r, err := f.Open()
	if _, twice := v.wellFormed[name]; err != nil || twice {
		return errDamaged
	}
	defer func() { _ = r.Close() }() // it is only read
	if v.wellFormed[name], err = v.scan(name, r); err != nil {
		return err
	}
	if _, err := io.Copy(io.Discard, r); err != nil || name == sharedStringsPart && !v.wellFormed[name] {
		return errDamaged
	}
	return nil
}

// scan counts the elements of a part up to its first syntax error.
func (v *verifier) scan(name string, r io.Reader) (wellFormed bool, err error) {
	limited := &io.LimitedReader{R: r}
	d := xml.NewDecoder(limited)
	d.CharsetReader = charset.NewReaderLabel
	var open []string // elements, the innermost last
	var stringStart int64
	var index []byte // of a shared string
	inSharedCell := false
	v.row, v.column = 0, 0
	for {
		limited.N = maxToken
		token, err := d.Token()
		if limited.N == 0 {
			return false, tooLarge(maxToken>>20, "MiB in one XML element")
		} else if err != nil {
			return wellFormed && err == io.EOF, nil
		}
		switch t := token.(type) {
		case xml.StartElement:
			if open = append(open, t.Name.Local); len(open) > maxDepth {
				return false, errDamaged
			}
			switch t.Name.Local {
			case "si":
				stringStart = d.InputOffset()
			case "c":
				inSharedCell, index = attribute(t, "t") == "s", index[:0]
			}
			v.formulas.start(t)
			err = v.element(name, open[0], t)
		case xml.CharData:
			if len(open) == 0 || open[len(open)-1] != "v" {
				break
			}
			if v.formulas.value(t); inSharedCell {
				index = append(index, t...)
			}
		case xml.EndElement:
			open = open[:len(open)-1]
			wellFormed = len(open) == 0
			switch {
			case t.Name.Local == "si" && name == sharedStringsPart:
				v.shared = append(v.shared, d.InputOffset()-stringStart)
			case t.Name.Local == "c" && len(index) > 0:
				err = v.useShared(string(index))
			case t.Name.Local == "c":
				v.formulas.endCell(name, v.row, v.column)
			}
		}
		if err != nil {
			return false, err
		}
	}
}

// element counts an element of a part, whose root element is given.
func (v *verifier) element(part, root string, e xml.StartElement) error {
	switch name := e.Name.Local; {
	case name == "v", name == "t", name == "f", name == "is", name == "si" && part == sharedStringsPart:
	case name == "row" && root == "worksheet":
		v.column = 0
		return v.advance(&v.row, excelize.TotalRows, "rows", attribute(e, "r"), strconv.Atoi)
	case name == "c" && root == "worksheet":
		return v.advance(&v.column, maxColumns, "columns", attribute(e, "r"), func(cell string) (int, error) {
			column, _, err := excelize.CellNameToCoordinates(cell)
			return column, err
		})
	case name == "sheet":
		v.sheets++
	case name == "Relationship" && slices.Contains([]string{"worksheet", "styles"}, path.Base(attribute(e, "Type"))):
		target := partName(attribute(e, "Target"))
		if !path.IsAbs(target) {
			target = path.Join("/", path.Dir(part), "..", target) // part is in a folder _rels
		}
		v.needed = append(v.needed, target[1:])
		v.formulas.parts[attribute(e, "Id")] = target[1:]
		fallthrough
	default:
		v.elements++
	}
	switch {
	case len(v.shared) > maxCells:
		return tooLarge(maxCells, "shared strings")
	case v.elements > maxElements:
		return tooLarge(maxElements, "XML elements beside its cells")
	case v.sheets > maxSheets:
		return tooLarge(maxSheets, "worksheets")
	}
	return nil
}

// advance moves the row or the column forward to a reference, or by one without any.
func (v *verifier) advance(at *int, last int, unit, reference string, parse func(string) (int, error)) (err error) {
	next := *at + 1
	if reference != "" {
		next, err = parse(reference)
	}
	if err != nil || next <= *at {
		return errDamaged
	}
	if next > last {
		return tooLarge(int64(last), unit)
	}
	if v.cells, *at = v.cells+next-*at, next; v.cells > maxCells {
		return tooLarge(maxCells, "cells, counting the empty ones between them")
	}
	return nil
}

// useShared counts a shared string, of which excelize makes a copy for each cell.
func (v *verifier) useShared(index string) error {
	i, err := strconv.Atoi(strings.TrimSpace(index))
	if err != nil || i < 0 || i >= len(v.shared) {
		return errDamaged
	}
	if v.sharedUsed += v.shared[i]; v.sharedUsed > v.limit {
		return tooLarge(v.limit>>20, "MiB of text in its cells")
	}
	return nil
}

func attribute(e xml.StartElement, name string) (value string) {
	for _, a := range e.Attr {
		if a.Name.Local == name {
			value = a.Value
		}
	}
	return value
}
