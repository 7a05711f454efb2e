package sheet_test

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/provisioning/sheet"
)

const (
	sheetPart, stringsPart, stylesPart = "xl/worksheets/sheet1.xml", "xl/sharedStrings.xml", "xl/styles.xml"

	twoRows = `<row r="1"><c r="A1" s="1"><v>7</v></c><c r="B1" t="s"><v>0</v></c></row><row><c t="str"><v>ann</v></c></row>`
)

func sheetOf(rows string) string { return "<worksheet><sheetData>" + rows + "</sheetData></worksheet>" }

// workbook returns a small workbook with some parts replaced; "" removes a part.
func workbook(t *testing.T, method uint16, replaced map[string]string) []byte {
	const types = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
	parts := map[string]string{
		"_rels/.rels":     `<Relationships><Relationship Id="a" Type="` + types + `/officeDocument" Target="xl/workbook.xml"/></Relationships>`,
		"xl/workbook.xml": `<workbook xmlns="http://schemas.openxmlformats.org/spreadsheetml/2006/main" xmlns:r="` + types + `"><sheets><sheet name="S" sheetId="1" r:id="a"/></sheets></workbook>`,
		"xl/_rels/workbook.xml.rels": `<Relationships><Relationship Id="a" Type="` + types + `/worksheet" Target="worksheets/sheet1.xml"/>` +
			`<Relationship Id="b" Type="` + types + `/styles" Target="/xl/styles.xml"/></Relationships>`,
		stylesPart:  `<styleSheet><numFmts><numFmt numFmtId="164" formatCode="000"/></numFmts><cellXfs><xf/><xf numFmtId="164"/></cellXfs></styleSheet>`,
		stringsPart: `<sst><si><t>hush</t></si></sst>`,
		sheetPart:   sheetOf(twoRows),
	}
	for name, namespace := range map[string]string{
		"_rels/.rels": "package/2006/relationships", "xl/_rels/workbook.xml.rels": "package/2006/relationships",
		stylesPart: "spreadsheetml/2006/main", stringsPart: "spreadsheetml/2006/main",
	} {
		parts[name] = strings.Replace(parts[name], ">", ` xmlns="http://schemas.openxmlformats.org/`+namespace+`">`, 1)
	}
	maps.Copy(parts, replaced)
	var b bytes.Buffer
	archive := zip.NewWriter(&b)
	for _, name := range slices.Sorted(maps.Keys(parts)) {
		if parts[name] != "" {
			w, err := archive.CreateHeader(&zip.FileHeader{Name: name, Method: method})
			check(t, err)
			_, err = w.Write([]byte(parts[name]))
			check(t, err)
		}
	}
	check(t, archive.Close())
	return b.Bytes()
}

// content returns the rows of all worksheets, or why the workbook is refused.
func content(data []byte) (string, bool) {
	file, err := sheet.Read(bytes.NewReader(data), 16<<20)
	if format, refused := errors.AsType[sheet.FormatError](err); refused {
		return format.Error(), false
	}
	var all []string
	for _, table := range file.Tables {
		all = append(all, rows(table)...)
	}
	return fmt.Sprint(all), true
}

const intact = `[1: ["007" "hush"] 2: ["ann"]]`

func TestAWorkbookWithAChangedByteIsRefusedOrReadsTheSame(t *testing.T) {
	for _, method := range []uint16{zip.Store, zip.Deflate} {
		data := workbook(t, method, map[string]string{"xl/media/image1.png": "\x89PNG<"})
		if got, _ := content(data); got != intact {
			t.Fatalf("got %s, want %s", got, intact)
		}
		for i := len("PK\x03\x04"); i < len(data); i++ { // without its signature a file is text
			changed := bytes.Clone(data)
			changed[i] ^= 1 << (i % 8)
			if got, read := content(changed); read && got != intact {
				t.Errorf("method %d, byte %d: got %s", method, i, got)
			}
		}
	}
}

func TestAWorkbookThatIsMalformedOrOverALimitIsRefused(t *testing.T) {
	const damaged = "workbook is damaged"
	changed := func(from, to string) string { return sheetOf(strings.Replace(twoRows, from, to, 1)) }
	for _, tt := range []struct{ name, part, content, want string }{
		{"a worksheet is cut off", sheetPart, strings.TrimSuffix(sheetOf(twoRows), "</sheetData></worksheet>"), damaged},
		{"an ampersand is not escaped", sheetPart, changed("ann", "a&n"), damaged},
		{"a row number is repeated", sheetPart, changed("<row>", `<row r="1">`), damaged},
		{"a cell is repeated", sheetPart, changed("B1", "A1"), damaged},
		{"a shared string is missing", sheetPart, changed("<v>0", "<v>1"), damaged},
		{"the shared strings are cut off", stringsPart, "<sst><si><t>hush</t></si>", damaged},
		{"a worksheet is missing", sheetPart, "", damaged},
		{"the styles are missing", stylesPart, "", damaged},
		{"elements are nested without end", sheetPart, sheetOf(strings.Repeat("<v>", 200) + strings.Repeat("</v>", 200)), damaged},
		{"a row is too wide", sheetPart, sheetOf("<row>" + strings.Repeat("<c/>", 16385) + "</row>"), "more than 16384 columns"},
		{"a row number is too high", sheetPart, sheetOf(`<row r="2000000000"/>`), "more than 1048576 rows"},
		{"many rows have a cell in the last column", sheetPart, sheetOf(strings.Repeat(`<row><c r="XFD1"/></row>`, 400)), "more than 5000000 cells"},
		{"there are too many worksheets", "xl/workbook.xml", "<workbook>" + strings.Repeat("<sheet/>", 1001) + "</workbook>", "more than 1000 worksheets"},
		{"rows are counted before any is parsed", sheetPart, sheetOf("&" + strings.Repeat("<row><c><v>1</v></c></row>", 600_001)), "more than 600000 rows"},
		{"one tag is huge", sheetPart, sheetOf(`<row a="` + strings.Repeat("a", 9<<20) + `"/>`), "more than 8 MiB in one XML element"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got, read := content(workbook(t, zip.Store, map[string]string{tt.part: tt.content})); read || !strings.Contains(got, tt.want) {
				t.Errorf("got %.200s, want %q", got, tt.want)
			}
		})
	}
}

func TestALongSharedStringCountsForEachCellThatUsesIt(t *testing.T) {
	got, _ := content(workbook(t, zip.Store, map[string]string{
		stringsPart: "<sst><si><t>" + strings.Repeat("a", 1<<20) + "</t></si></sst>",
		sheetPart:   sheetOf(strings.Repeat(`<row><c t="s"><v>0</v></c></row>`, 65)),
	}))
	if want := "more than 64 MiB of text"; !strings.Contains(got, want) {
		t.Errorf("got %.200s, want %q", got, want)
	}
}

func TestAFormulaHasAValueOnlyIfASpreadsheetComputedIt(t *testing.T) {
	const asked = `<calcPr fullCalcOnLoad="1"/>`
	for _, tt := range []struct{ name, cell, calculation, want string }{
		{"a number was computed", `<c><f>1-1</f><v>0</v></c>`, "", "0"},
		{"an empty text was computed", `<c t="str"><f>""</f><v></v></c>`, "", ""},
		{"the value is empty", `<c><f>1+1</f><v></v></c>`, "", "#N/A"},
		{"the value is missing", `<c t="str"><f>1+1</f></c>`, "", "#N/A"},
		{"0 stands in until the file is opened", `<c><f>1+1</f><v>0</v></c>`, asked, "#N/A"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got, _ := content(workbook(t, zip.Store, map[string]string{sheetPart: sheetOf("<row>" + tt.cell + "<c><v>5</v></c></row>"), "xl/calc.xml": tt.calculation}))
			if want := fmt.Sprintf(`[1: [%q "5"]]`, tt.want); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}
