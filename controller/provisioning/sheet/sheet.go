// Package sheet reads tables as spreadsheets and databases save them, and writes
// CSV that a spreadsheet can open without running any cell as a formula.
//
// It knows encodings, separators, quotes and .xlsx workbooks. Given the names of a
// Format's columns, it finds the header and tells records from titles, totals and
// notes. It does not know what the values mean.
//
// Time and memory are linear in the size of the file, which has a limit. Nothing is
// written to disk, and no error repeats the content of a cell.
package sheet

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"
	"unicode"

	"golang.org/x/text/encoding"
	utf16 "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// Cell is one value of a table.
type Cell struct {
	// Text is UTF-8. Surrounding spaces are dropped unless they are inside quotes.
	Text string
	// Windows1252 is true if the cell was not UTF-8 and was decoded as Windows-1252.
	Windows1252 bool
	// Uncomputed is true for a formula whose value is not in the workbook. Its Text is #N/A.
	Uncomputed bool
}

// Row is one record of a table.
type Row struct {
	Line  int    // where the row begins, from 1
	Cells []Cell // valid until the next row is read
	Err   error  // why the row cannot be read
	// SpansRows is true if a quoted cell has a line break and the separators of a
	// whole row, as when two stray quotes enclose rows.
	SpansRows bool
	// Unterminated is true if a text ends in this row, without a line end.
	Unterminated bool
}

// Table is one way to read a file: a worksheet, or text split at one separator.
type Table struct {
	// Worksheet is the name of the worksheet, or "" for text. The rows of a
	// worksheet end at their last value; those of text have every cell.
	Worksheet string
	// Rows may be iterated more than once.
	Rows iter.Seq[Row]
}

// File is a workbook or a text.
type File struct {
	Text   string // without byte order mark, UTF-16 and UTF-32 decoded; "" for a workbook
	Tables []Table
	Hidden []string // the worksheets that are not among Tables
}

// FormatError says why a file cannot be read as a table, and what to do.
type FormatError string

// Error is one line.
func (e FormatError) Error() string { return string(e) }

// Read reads a file of at most limit bytes. Its error is a FormatError, or that of r.
func Read(r io.Reader, limit int64) (File, error) {
	data, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err != nil {
		return File{}, err
	}
	switch {
	case int64(len(data)) > limit:
		return File{}, FormatError(fmt.Sprintf("the file has more than %d MiB; split it", limit>>20))
	case bytes.HasPrefix(data, []byte("PK\x03\x04")):
		return worksheets(data, limit*maxExpansion)
	case bytes.HasPrefix(data, []byte("\xd0\xcf\x11\xe0")):
		return File{}, FormatError("this is an .xls workbook, or one with a password; save it as CSV, or as .xlsx without a password")
	case bytes.HasPrefix(data, []byte("\x1f\x8b")):
		return File{}, FormatError("the file is compressed with gzip; unpack it")
	}
	if enc := wideEncoding(data); enc != nil {
		decoded, err := enc.NewDecoder().Bytes(data)
		if err != nil {
			return File{}, FormatError("the file is damaged UTF-16 or UTF-32; save it as CSV UTF-8")
		}
		data = decoded
	}
	text := strings.TrimPrefix(string(data), "\ufeff")
	return File{Text: text, Tables: delimited(text)}, nil
}

// wideEncoding recognises UTF-16 and UTF-32 by their byte order mark, and UTF-16
// without one by the zero bytes of its first two characters. Otherwise it is nil.
func wideEncoding(b []byte) encoding.Encoding {
	switch {
	case len(b) < 4:
		return nil
	case bytes.HasPrefix(b, []byte("\xff\xfe\x00\x00")):
		return utf32.UTF32(utf32.LittleEndian, utf32.IgnoreBOM)
	case bytes.HasPrefix(b, []byte("\x00\x00\xfe\xff")):
		return utf32.UTF32(utf32.BigEndian, utf32.IgnoreBOM)
	case bytes.HasPrefix(b, []byte("\xff\xfe")), b[1] == 0 && b[3] == 0:
		return utf16.UTF16(utf16.LittleEndian, utf16.IgnoreBOM)
	case bytes.HasPrefix(b, []byte("\xfe\xff")), b[0] == 0 && b[2] == 0:
		return utf16.UTF16(utf16.BigEndian, utf16.IgnoreBOM)
	}
	return nil
}

// maxColumns is the width of a worksheet of Excel.
const maxColumns = 16384

var errTooWide = errors.New("the line has more columns than a spreadsheet can hold; check that it is a table")

// Trim drops surrounding white space, and the invisible characters that come with
// pasted text and concatenated files.
func Trim(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return unicode.IsSpace(r) || r == '\u200b' || r == '\ufeff' })
}
