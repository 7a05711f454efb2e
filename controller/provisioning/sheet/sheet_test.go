package sheet_test

import (
	"archive/zip"
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"github.com/xuri/excelize/v2"

	"bellwether/controller/provisioning/sheet"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// rows returns each row of a table as "LINE: [cells]", or with its error.
func rows(table sheet.Table) (all []string) {
	for row := range table.Rows {
		var cells []string
		for _, c := range row.Cells {
			cells = append(cells, c.Text)
		}
		if cause, _, _ := strings.Cut(fmt.Sprint(row.Err), ";"); row.Err != nil {
			all = append(all, fmt.Sprintf("%d: %s", row.Line, cause))
		} else {
			all = append(all, fmt.Sprintf("%d: %q", row.Line, cells))
		}
	}
	return all
}

func TestTextIsSplitIntoCells(t *testing.T) {
	for _, tt := range []struct {
		name, text string
		want       []string
	}{
		{"spaces count only inside quotes", ` a , " b " ,c` + "\u00a0", []string{`1: ["a" " b " "c"]`}},
		{"a quoted cell holds separators, quotes and lines", "\"a,\"\"\r\nb\",c\nd", []string{`1: ["a,\"\r\nb" "c"]`, `3: ["d"]`}},
		{"a quote inside a bare cell is text", `5"6,7`, []string{`1: ["5\"6" "7"]`}},
		{"every kind of line end ends a line", "a\rb\r\nc\n\nd,", []string{`1: ["a"]`, `2: ["b"]`, `3: ["c"]`, `4: [""]`, `5: ["d" ""]`}},
		{"the first line may announce the separator", "sep=:\r\na:b,c", []string{`2: ["a" "b,c"]`}},
		{"each cell has its own encoding", "Gr\xfc\xdfe \x80,Grüße", []string{`1: ["Grüße €" "Grüße"]`}},
		{"an open quote spoils only its line", "\"a,b\nc", []string{"1: a quote is not closed", `2: ["c"]`}},
		{"text behind a quote is an error", "\"a\"b,c\nd", []string{"1: text follows a closing quote", `2: ["d"]`}},
		{"a line has a bounded number of cells", strings.Repeat(",", 20000), []string{"1: the line has more columns than a spreadsheet can hold"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			file, err := sheet.Read(strings.NewReader(tt.text), 1<<20)
			check(t, err)
			if d := cmp.Diff(rows(file.Tables[0]), tt.want); d != "" {
				t.Error(d)
			}
		})
	}
}

func TestAWorkbookIsReadAsItIsShownButNotRounded(t *testing.T) {
	book := excelize.NewFile()
	bold, err := book.NewStyle(&excelize.Style{Font: &excelize.Font{Bold: true}})
	check(t, err)
	zeros, err := book.NewStyle(&excelize.Style{CustomNumFmt: new("000000000000000")})
	check(t, err)
	check(t, book.SetSheetRow("Sheet1", "B1", &[]any{"0012", 1001}))
	check(t, book.SetSheetRow("Sheet1", "A3", &[]any{1010000000001, 491701000001, 1.23456789012345e19}))
	check(t, book.SetCellStyle("Sheet1", "A3", "A3", zeros))
	check(t, book.SetCellStyle("Sheet1", "B3", "C3", bold))
	_, err = book.NewSheet("Hidden")
	check(t, err)
	check(t, book.SetSheetVisible("Hidden", false))
	data, err := book.WriteToBuffer()
	check(t, err)

	file, err := sheet.Read(data, 1<<20)
	check(t, err)
	if len(file.Tables) != 1 {
		t.Fatalf("got %d tables, want the visible worksheet", len(file.Tables))
	}
	want := []string{`1: ["" "0012" "1001"]`, "2: []", `3: ["001010000000001" "491701000001" "1.23456789E+19"]`}
	if d := cmp.Diff(rows(file.Tables[0]), want); d != "" {
		t.Error(d)
	}
}

func zipped(t testing.TB, name, content string) string {
	var b bytes.Buffer
	archive := zip.NewWriter(&b)
	w, err := archive.Create(name)
	check(t, err)
	_, err = w.Write([]byte(content))
	check(t, err)
	check(t, archive.Close())
	return b.String()
}

func TestAFileThatIsNoTableIsNamed(t *testing.T) {
	for want, data := range map[string]string{
		"more than 1 MiB; split it": strings.Repeat("a", 1<<20+1),
		"more than 4 MiB unpacked":  zipped(t, "xl/workbook.xml", strings.Repeat(" ", 4<<20+1)),
		"another format than .xlsx": zipped(t, "content.xml", "<document/>"),
		"workbook is damaged":       zipped(t, "xl/workbook.xml", "<workbook/>")[:40],
		"an .xls workbook":          "\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1",
		"gzip":                      "\x1f\x8b\x08",
	} {
		_, err := sheet.Read(strings.NewReader(data), 1<<20)
		if format, ok := errors.AsType[sheet.FormatError](err); !ok || !strings.Contains(format.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestNoWrittenCellIsAFormula(t *testing.T) {
	var b strings.Builder
	w := sheet.NewWriter(&b)
	check(t, w.Write("=1+1", "+49", "-1", "@a", " =1", "a;=1", "'=1", "a=1", "o'b"))
	check(t, w.Flush())
	if got, want := b.String(), "'=1+1,'+49,'-1,'@a,' =1,a;'=1,''=1,a=1,o'b\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzEscape(f *testing.F) {
	for _, text := range []string{"=1", "''+1", "a;'-1\t\n@", "\t=1", `;"=1`} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		escaped := sheet.Escape(text)
		if got := sheet.Unescape(escaped); got != text {
			t.Errorf("%q is written as %q and read as %q", text, escaped, got)
		}
		for part := range strings.SplitSeq(escaped, ";") {
			if strings.IndexAny(strings.TrimLeft(part, "\" \t\r\n"), "=+-@") == 0 {
				t.Errorf("%q has a formula", escaped)
			}
		}
	})
}

// FuzzRead reads any bytes, and reads back what encoding/csv writes of them.
func FuzzRead(f *testing.F) {
	for _, text := range []string{"a,\"b\"\"\"\r\n", "sep=;\na;b", "\xff\xfea\x00\t\x00", " \"a\" x,\"", zipped(f, "xl/workbook.xml", "<workbook/>")} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		file, _ := sheet.Read(strings.NewReader(text), 1<<20) // a refused file has no tables
		for _, table := range file.Tables {
			for row := range table.Rows {
				for _, c := range row.Cells {
					if !utf8.ValidString(c.Text) {
						t.Errorf("line %d has a cell that is not UTF-8", row.Line)
					}
				}
			}
		}
		cells := []string{"first", sheet.Trim(strings.ToValidUTF8(text, "?")), "last"}
		var b bytes.Buffer
		check(t, csv.NewWriter(&b).WriteAll([][]string{cells}))
		file, err := sheet.Read(&b, 1<<24)
		check(t, err)
		if d := cmp.Diff(rows(file.Tables[0]), []string{fmt.Sprintf("1: %q", cells)}); d != "" {
			t.Error(d)
		}
	})
}
