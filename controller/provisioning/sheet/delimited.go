package sheet

import (
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// separators are those of CSV, of spreadsheets with a decimal comma, of pasted cells
// and of the tables that database clients print.
const separators = ",;\t|"

var (
	errOpenQuote  = errors.New("a quote is not closed; put a value with quotes in quotes, and double them")
	errAfterQuote = errors.New("text follows a closing quote; put a value with quotes in quotes, and double them")
)

// delimited returns text as a table for each separator, or for the one that its
// first line announces as "sep=;".
func delimited(text string) []Table {
	candidates, line := separators, 1
	if len(text) > 5 && strings.EqualFold(text[:4], "sep=") && text[4] < utf8.RuneSelf && text[4] != '"' && lineEnd(text[4:]) == 0 {
		if n := lineEnd(text[5:]); n > 0 {
			candidates, text, line = text[4:5], text[5+n:], 2
		}
	}
	var tables []Table
	for _, sep := range []byte(candidates) {
		tables = append(tables, Table{Rows: func(yield func(Row) bool) {
			s := scanner{rest: text, sep: sep, line: line}
			for s.rest != "" && yield(s.row()) {
			}
		}})
	}
	return tables
}

// scanner reads RFC 4180 and what is written in its name. Unlike encoding/csv it
// tells spaces inside quotes from those around them, and ends a line at a lone CR.
type scanner struct {
	rest  string
	sep   byte
	line  int
	cells []Cell
}

func (s *scanner) row() Row {
	row := Row{Line: s.line}
	s.cells = s.cells[:0]
	for {
		cell, err := s.cell()
		if err == nil && len(s.cells) == maxColumns {
			err = errTooWide
		}
		if err == nil {
			s.cells = append(s.cells, cell)
		} else if row.Err == nil {
			row.Err = err
		}
		if s.rest == "" || s.rest[0] != s.sep {
			break
		}
		s.rest = s.rest[1:]
	}
	row.Unterminated = s.rest == ""
	s.rest = s.rest[lineEnd(s.rest):]
	s.line++
	row.Cells = s.cells
	row.SpansRows = s.line > row.Line+1 && slices.ContainsFunc(s.cells, func(c Cell) bool {
		return strings.ContainsAny(c.Text, "\r\n") && strings.Count(c.Text, string(s.sep)) >= len(s.cells)-1
	})
	return row
}

// cell reads up to the next separator or line end outside quotes.
func (s *scanner) cell() (Cell, error) {
	start := s.rest
	cell := decode(s.bare())
	if cell.Text = Trim(cell.Text); !strings.HasPrefix(cell.Text, `"`) {
		return cell, nil
	}
	_, inside, _ := strings.Cut(start, `"`)
	end := closingQuote(inside)
	if end < 0 {
		return Cell{}, errOpenQuote
	}
	inside, s.rest = inside[:end], inside[end+1:]
	s.line += strings.Count(inside, "\n") + strings.Count(inside, "\r") - strings.Count(inside, "\r\n")
	if Trim(s.bare()) != "" {
		return Cell{}, errAfterQuote
	}
	return decode(strings.ReplaceAll(inside, `""`, `"`)), nil
}

// bare reads up to the next separator or line end.
func (s *scanner) bare() string {
	n := 0
	for n < len(s.rest) && s.rest[n] != s.sep && s.rest[n] != '\n' && s.rest[n] != '\r' {
		n++
	}
	text := s.rest[:n]
	s.rest = s.rest[n:]
	return text
}

// closingQuote returns the index of the first quote that is not doubled, or -1.
func closingQuote(s string) int {
	for i := 0; i < len(s); i++ {
		if s[i] == '"' {
			if i+1 == len(s) || s[i+1] != '"' {
				return i
			}
			i++
		}
	}
	return -1
}

// lineEnd returns the length of the line end that s begins with.
func lineEnd(s string) int {
	switch {
	case strings.HasPrefix(s, "\r\n"):
		return 2
	case strings.HasPrefix(s, "\n"), strings.HasPrefix(s, "\r"):
		return 1
	}
	return 0
}

// decode decides the encoding cell by cell, so a file that was edited in both is read.
func decode(raw string) Cell {
	if utf8.ValidString(raw) {
		return Cell{Text: raw}
	}
	var b strings.Builder
	for _, c := range []byte(raw) {
		b.WriteRune(charmap.Windows1252.DecodeByte(c))
	}
	return Cell{Text: b.String(), Windows1252: true}
}
