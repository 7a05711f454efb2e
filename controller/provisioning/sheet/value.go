package sheet

import (
	"encoding/csv"
	"io"
	"regexp"
	"slices"
	"strings"
)

var exponent = regexp.MustCompile(`^\d([.,]\d+)?[Ee]\+\d\d+$`)

// Rounded reports whether text is a long number as a spreadsheet shortens it, such
// as 4.91701E+11.
func Rounded(text string) bool { return strings.Contains(text, "+") && exponent.MatchString(text) }

var formulaErrors = []string{
	"#N/A", "#REF!", "#VALUE!", "#NAME?", "#DIV/0!", "#NUM!", "#NULL!", "#SPILL!", "#CALC!", "#ERROR!",
	"#NV", "#BEZUG!", "#WERT!", "#ZAHL!", "#VALEUR!", "#NOM?", "#N/D", "#N/B", "#¡REF!", "#¡VALOR!", "#¿NOMBRE?",
}

// FormulaError reports whether text is what a spreadsheet shows in place of a value
// that it cannot compute or fit, such as #N/A or #####.
func FormulaError(text string) bool {
	if len(text) == len("Err:502") && strings.HasPrefix(text, "Err:5") {
		return true
	}
	return strings.HasPrefix(text, "#") && (slices.Contains(formulaErrors, text) || len(text) > 2 && strings.Trim(text, "#") == "")
}

// noValueMarks are what databases and data tools write for an empty cell.
var noValueMarks = []string{"null", `\n`, "(null)", "<null>", "[null]", "none", "nil", "nan", "na", "n/a", "<na>", "undefined", "-"}

// NoValue reports whether text is a mark for an empty cell, in any letter case.
func NoValue(text string) bool {
	return slices.ContainsFunc(noValueMarks, func(mark string) bool { return len(mark) == len(text) && strings.EqualFold(mark, text) })
}

// NoName is NoValue for a column of names. Nan, Na and Nil are names, too.
func NoName(text string) bool {
	return NoValue(text) && !slices.Contains([]string{"nan", "Nan", "NAN", "na", "Na", "NA", "nil", "Nil", "NIL"}, text)
}

// Literal returns the text of a formula such as ="007", which keeps leading zeros in CSV.
// Any other text stays.
func Literal(text string) string {
	if len(text) > 2 && strings.HasPrefix(text, `="`) && strings.HasSuffix(text, `"`) {
		return text[2 : len(text)-1]
	}
	return text
}

// A spreadsheet may begin a formula at the start of a cell, and behind what it takes
// for a separator in another locale. Apostrophes that are there already get one more,
// which makes Unescape exact. The same mark protects text that would be read back as
// a comment or as a rounded number.
const special = `(['"\s]*(?:[=+\-@#]|\d(?:[.,]\d+)?[Ee]\+\d\d))`

var (
	formula = regexp.MustCompile(`(^|[;\t\r\n])` + special)
	escaped = regexp.MustCompile(`(^|[;\t\r\n])'` + special)
)

// Escape puts an apostrophe before what a spreadsheet would run as a formula, and
// before # and a number with an exponent.
func Escape(text string) string { return formula.ReplaceAllString(text, "$1'$2") }

// Unescape is the reverse of Escape.
func Unescape(text string) string {
	if !strings.Contains(text, "'") {
		return text
	}
	return escaped.ReplaceAllString(text, "$1$2")
}

// Writer writes CSV (RFC 4180) with every cell escaped.
type Writer struct{ csv *csv.Writer }

// NewWriter returns a Writer that buffers until Flush.
func NewWriter(w io.Writer) Writer { return Writer{csv.NewWriter(w)} }

// Write writes one row.
func (w Writer) Write(cells ...string) error {
	row := make([]string, len(cells))
	for i, text := range cells {
		row[i] = Escape(text)
	}
	return w.csv.Write(row)
}

// Flush writes what is buffered.
func (w Writer) Flush() error {
	w.csv.Flush()
	return w.csv.Error()
}
