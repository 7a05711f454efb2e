package provisioning

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/sheet"
	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
)

// person reads the details of a row. Like row, it repeats no cell in a message.
type person struct {
	*record
	columns  detailColumns
	impi     string
	warnings *api.ImportWarnings

	fallbacks   []fallback
	barredEmail []string
}

// fill gives u the name and the details that the row has. It may find that the row is to be skipped.
func (p *person) fill(u *api.SubscriberUpdate) {
	p.restrict()
	u.Name = p.name()
	u.Details = api.UserDetails{Mailbox: p.mailbox(), Caller: p.caller(), Services: p.services(), PublicNumbers: p.publicNumbers()}
	u.GuessedClass = p.hasFallenBack(unreadableClass) || p.hasFallenBack(unreadableLimit) && !p.isInternal()
	u.BarredEmail = p.barredEmail
}

// omit warns that a value is not stored.
func (p *person) omit(d detail, format string, args ...any) {
	p.warnings.Add("detail_"+sheet.Fold(detailNames[d][0]), p.line, "the column %s of %s is not stored: %s",
		p.heading(d), p.impi, fmt.Sprintf(format, args...))
}

// heading names the column of a detail that the file has.
func (p *person) heading(d detail) string { return p.columns[p.columns.find(d)].heading }

// isUsed reports whether any row of the file has a detail.
func (p *person) isUsed(d detail) bool {
	n := p.columns.find(d)
	return n >= 0 && p.columns[n].filled
}

func (p *person) has(d detail) bool { return p.text(d) != "" }

// text is value for a restriction, whose damaged cell must not count as empty. It gives no warning.
func (p *person) text(d detail) string {
	text := p.cell(d).Text
	if text == "" || p.exported {
		return text
	}
	if text = sheet.Trim(sheet.Literal(text)); sheet.NoValue(text) {
		return ""
	}
	return strings.TrimPrefix(text, "'")
}

func (p *person) cell(d detail) sheet.Cell {
	if n := p.columns.find(d); n >= 0 {
		return p.details[n]
	}
	return sheet.Cell{}
}

// value returns a cell without the marks of spreadsheets and databases, or "" for one that they have damaged.
func (p *person) value(d detail) string {
	text := p.cell(d).Text
	if text == "" || p.exported {
		return text
	}
	text = sheet.Trim(sheet.Literal(text))
	isName := d <= detailLastName && (!sheet.NoName(text) || text == "Null")
	switch {
	case sheet.FormulaError(text):
		p.omit(d, "it has a spreadsheet's error mark, or a formula without its value; correct the formula")
	case sheet.Rounded(text):
		p.omit(d, "a spreadsheet has rounded the number; %s", formatAsText)
	case p.spansRows && strings.ContainsAny(text, "\r\n"): // those rows have passwords
		p.omit(d, "it seems to enclose other rows; write it on one line")
	case !isName && sheet.NoValue(text):
	case strings.HasPrefix(text, "'") && isDigits(text[1:]) && !isName:
		return text[1:] // the apostrophe that keeps leading zeros in a spreadsheet
	default:
		return sheet.Unescape(text)
	}
	return ""
}

// name returns the whole name, or else the first and the last.
func (p *person) name() string {
	if name := p.namePart(detailName); name != "" {
		return p.fitting(detailName, name)
	}
	first, last := p.namePart(detailFirstName), p.namePart(detailLastName)
	if last == "" {
		return p.fitting(detailFirstName, first)
	}
	return p.fitting(detailLastName, strings.TrimSpace(first+" "+last))
}

func (p *person) fitting(d detail, name string) string {
	if err := state.CheckUserName(name); err != nil {
		p.omit(d, "the name has %d characters; write at most %d", utf8.RuneCountInString(name), state.MaxNameLength)
		return ""
	}
	return name
}

// namePart returns a cell as one line, without the characters that a name cannot have.
func (p *person) namePart(d detail) string {
	text, legacy := p.value(d), p.cell(d).Windows1252
	switch {
	case text == "":
	case strings.ContainsRune(text, utf8.RuneError), legacy && otherEncoding.MatchString(text):
		p.omit(d, "its encoding is neither UTF-8 nor Windows-1252; save the file as CSV UTF-8")
		return ""
	case legacy:
		p.warnings.Add("name_encoding", p.line, "the name is not UTF-8 and is read as Windows-1252; if that is wrong, save the file as CSV UTF-8")
	case encodedTwice(text):
		p.warnings.Add("name_encoding", p.line, "the name looks like UTF-8 that was opened as Windows-1252 and saved again; it is stored as it is written")
	}
	if state.CheckUserName(text) == nil {
		return text
	}
	return strings.Join(strings.Fields(strings.Map(func(c rune) rune {
		if unicode.IsSpace(c) || state.CheckUserName(string(c)) == nil {
			return c
		}
		return -1
	}, text)), " ")
}

// answer reads yes or no.
func (p *person) answer(d detail) verdict { return meansEnabled.read(p.value(d)) }

// forbids reports whether a row has a switch that is on, or that cannot be read.
func (p *person) forbids(d detail) bool { return p.has(d) && meansEnabled.read(p.text(d)) != disabled }

// toggle reads on or off; nil if the row does not say.
func (p *person) toggle(d detail) *bool {
	switch p.answer(d) {
	case enabled:
		return new(true)
	case disabled:
		return new(false)
	case unreadable:
		p.omit(d, "it is neither on nor off")
	}
	return nil
}

func (p *person) publicNumbers() (all []string) {
	for text := range strings.FieldsFuncSeq(p.value(detailNumber), func(c rune) bool { return strings.ContainsRune(",;:|\n", c) }) {
		if number := p.publicNumber(detailNumber, sheet.Trim(text)); number != "" {
			all = append(all, number)
		}
	}
	return all
}

// publicNumber checks the form of a number; the node reads it by the rules of its country.
func (p *person) publicNumber(d detail, text string) string {
	if fault := p.numberFault(text); fault != "" {
		p.omit(d, "%s", fault)
		return ""
	}
	if p.isOwnExtension(text) {
		return ""
	}
	return text
}

// isOwnExtension reports whether a text is what a PBX fills in where a user has no public number.
func (p *person) isOwnExtension(text string) bool {
	return text == api.ShortName(p.impi) && len(text) <= maxExtension
}

// numberFault says why a text is no public number; "" if it may be one, or stands for none.
func (p *person) numberFault(text string) string {
	switch {
	case text == "", p.isOwnExtension(text):
	case decimal.MatchString(text):
		return "the number has a decimal point; " + formatAsText
	case !dialplan.IsTypedNumber(text):
		return "it is not a telephone number such as +4930123456"
	case isDigits(text) && len(text) <= maxExtension:
		return "it is as short as an extension; write a public number such as +4930123456, or a further extension in a column impus"
	}
	return ""
}
