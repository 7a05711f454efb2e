package sheet

import (
	"archive/zip"
	"bytes"
	"regexp"
	"slices"
	"strings"

	"github.com/xuri/excelize/v2"
)

// maxExpansion is how many times the limit of a file a workbook may have unpacked.
const maxExpansion = 4

const errDamaged = FormatError("this .xlsx workbook is damaged; save it again, or as CSV")

// worksheets returns the visible worksheets of a workbook of at most limit bytes unpacked.
func worksheets(data []byte, limit int64) (file File, err error) {
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return file, errDamaged
	}
	if !slices.ContainsFunc(archive.File, func(f *zip.File) bool { return strings.HasSuffix(f.Name, "workbook.xml") }) {
		return file, FormatError("this is a ZIP archive, or a spreadsheet of another format than .xlsx; unpack it, or save it as CSV")
	}
	if err := countRows(archive.File, limit); err != nil {
		return file, err
	}
	v := verifier{limit: limit, wellFormed: map[string]bool{}, formulas: newFormulas()}
	if err := v.verify(archive.File); err != nil {
		return file, err
	}
	err = guarded(func() error {
		// With equal limits no part is unpacked into a temporary file, so there is
		// nothing to close and no secret reaches the disk.
		book, err := excelize.OpenReader(bytes.NewReader(data), excelize.Options{UnzipSizeLimit: limit, UnzipXMLSizeLimit: limit})
		if err != nil {
			return err
		}
		if len(book.GetSheetList()) == 0 {
			return errDamaged
		}
		for _, name := range book.GetSheetList() {
			if visible, err := book.GetSheetVisible(name); err != nil || !visible {
				file.Hidden = append(file.Hidden, name)
				continue
			}
			if _, err := book.Rows(name); err != nil {
				return err
			}
			uncomputed := v.formulas.uncomputed(name)
			file.Tables = append(file.Tables, Table{Worksheet: name, Rows: func(yield func(Row) bool) {
				w := worksheet{shown: cursor{book: book, name: name}, stored: cursor{book: book, name: name, raw: true}}
				for line, ahead := 1, uncomputed; ; line++ {
					row, more := w.row(line)
					ahead = markUncomputed(&row, ahead)
					if !more || !yield(row) || row.Err != nil {
						return
					}
				}
			}})
		}
		return nil
	})
	return file, err
}

// guarded runs library code on a file's content. Every failure is errDamaged, since
// the library's errors may quote a cell.
func guarded(f func() error) (err error) {
	defer func() {
		if recover() != nil {
			err = errDamaged
		}
	}()
	if f() != nil {
		return errDamaged
	}
	return nil
}

// worksheet reads cells as they are shown, with the leading zeros of their format.
// A whole number that is only shown with an exponent is read as it is stored.
type worksheet struct {
	shown, stored cursor
	cells         []Cell
}

// exactNumber matches a whole number within the 15 digits that a spreadsheet keeps.
var exactNumber = regexp.MustCompile(`^\d{1,15}$`)

func (w *worksheet) row(line int) (row Row, more bool) {
	row.Line, w.cells = line, w.cells[:0]
	row.Err = guarded(func() error {
		shown, ok, err := w.shown.seek(line)
		if more = ok; err != nil {
			return err
		}
		var stored []string
		if slices.ContainsFunc(shown, Rounded) {
			if stored, _, err = w.stored.seek(line); err != nil {
				return err
			}
		}
		for i, text := range shown {
			if i < len(stored) && Rounded(text) && exactNumber.MatchString(stored[i]) {
				text = stored[i]
			}
			w.cells = append(w.cells, Cell{Text: Trim(text)})
		}
		return nil
	})
	row.Cells = w.cells
	return row, more || row.Err != nil
}

// cursor moves forward through a worksheet.
type cursor struct {
	book *excelize.File
	name string
	raw  bool
	rows *excelize.Rows
	line int
}

// seek returns the row at a later line; ok is false behind the last one.
func (c *cursor) seek(line int) (cells []string, ok bool, err error) {
	if c.rows == nil {
		if c.rows, err = c.book.Rows(c.name); err != nil {
			return nil, false, err
		}
	}
	for ; c.line < line && err == nil; c.line++ {
		if !c.rows.Next() {
			return nil, false, c.rows.Error()
		}
		cells, err = c.rows.Columns(excelize.Options{RawCellValue: c.raw})
	}
	return cells, true, err
}
