package sheet

import (
	"archive/zip"
	"bufio"
	"bytes"
	"io"
	"strings"
)

// maxRows limits the rows with a value, over all worksheets. It is above the limit of every import.
const maxRows = 600_000

// ErrTooManyRows refuses a workbook with more rows than any import takes.
const ErrTooManyRows = FormatError("this .xlsx workbook has more than 600000 rows; split it")

// countRows refuses a long workbook in a tenth of the time that parsing it would take. It
// looks only at end tags, in the first limit bytes, and leaves all damage to verify.
func countRows(parts []*zip.File, limit int64) error {
	rows, limited := 0, &io.LimitedReader{N: limit}
	in := bufio.NewReader(limited)
	for _, f := range parts {
		if !strings.Contains(f.Name, "worksheets") {
			continue
		}
		r, err := f.Open()
		if err != nil {
			return errDamaged
		}
		limited.R = r
		in.Reset(limited)
		for filled := false; rows <= maxRows && (err == nil || err == bufio.ErrBufferFull); {
			var tag []byte
			if tag, err = in.ReadSlice('<'); len(tag) == 0 || tag[0] != '/' {
				continue
			}
			name, _, _ := bytes.Cut(tag[1:], []byte(">"))
			switch string(name[bytes.IndexByte(name, ':')+1:]) {
			case "v", "is":
				filled = true
			case "row":
				if filled {
					rows, filled = rows+1, false
				}
			}
		}
		if _ = r.Close(); rows > maxRows { // it was only read
			return ErrTooManyRows
		}
	}
	return nil
}
