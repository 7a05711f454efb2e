package provisioning

import (
	"fmt"
	"net/mail"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/sheet"
	"bellwether/controller/state"
)

// person reads the details of a row. Like row, it repeats no cell in a message.
type person struct {
	*record
	columns  detailColumns
	impi     string
	warnings *api.ImportWarnings
}

// fill gives u the name and the details that the row has.
func (p person) fill(u *api.SubscriberUpdate) {
	u.Name = p.name()
	u.Details = api.UserDetails{Mailbox: p.mailbox(), Caller: p.caller(), Services: p.services(), PublicNumbers: p.publicNumbers()}
}

// omit warns that a value is not stored.
func (p person) omit(d detail, format string, args ...any) {
	p.warnings.Add("detail_"+sheet.Fold(detailNames[d][0]), p.line, "the column %s of %s is not stored: %s",
		p.columns[p.columns.find(d)].heading, p.impi, fmt.Sprintf(format, args...))
}

func (p person) cell(d detail) sheet.Cell {
	if n := p.columns.find(d); n >= 0 {
		return p.details[n]
	}
	return sheet.Cell{}
}

// value returns a cell without the marks of spreadsheets and databases, or "" for one that they have damaged.
func (p person) value(d detail) string {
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
func (p person) name() string {
	if name := p.namePart(detailName); name != "" {
		return p.fitting(detailName, name)
	}
	first, last := p.namePart(detailFirstName), p.namePart(detailLastName)
	if last == "" {
		return p.fitting(detailFirstName, first)
	}
	return p.fitting(detailLastName, strings.TrimSpace(first+" "+last))
}

func (p person) fitting(d detail, name string) string {
	if err := state.CheckUserName(name); err != nil {
		p.omit(d, "the name has %d characters; write at most %d", utf8.RuneCountInString(name), state.MaxNameLength)
		return ""
	}
	return name
}

// namePart returns a cell as one line, without the characters that a name cannot have.
func (p person) namePart(d detail) string {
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
func (p person) answer(d detail) verdict { return meansEnabled.read(p.value(d)) }

var validPIN = regexp.MustCompile(`^\d{4,12}$`)

// mailbox returns one for a row that says yes, or that has a PIN and does not say no.
func (p person) mailbox() *api.MailboxChange {
	wanted := p.answer(detailMailbox)
	switch text := strings.ToLower(p.cell(detailMailbox).Text); {
	case text == "default", text == api.ShortName(p.impi): // Asterisk's context of mailboxes; the mailbox's number
	case text == "novm", wanted == disabled:
		return nil
	case wanted == unreadable:
		p.omit(detailMailbox, "it does not say whether the user has a mailbox; write yes or no")
		return nil
	case wanted == blank && meansEnabled.read(p.cell(detailPIN).Text) == blank:
		return nil
	}
	box := &api.MailboxChange{PIN: p.value(detailPIN)}
	if box.PIN != "" && !validPIN.MatchString(box.PIN) {
		p.omit(detailPIN, "a PIN has 4 to 12 digits, and a spreadsheet drops the zeros before them; set one with 'bellwether voicemail set'")
		box.PIN = ""
	}
	if option := p.cell(detailEmailOption).Text; option != "0" && !strings.EqualFold(option, "none") { // 3CX sends no e-mail
		box.Email = p.emails()
	}
	return box
}

var emailSeparators = strings.NewReplacer(";", ",", "|", ",", "mailto:", "")

func (p person) emails() (all []string) {
	text := emailSeparators.Replace(p.value(detailEmail))
	if text == "" {
		return nil
	}
	if !strings.Contains(text, "<") {
		text = strings.Join(strings.Fields(text), ",")
	}
	list, err := mail.ParseAddressList(text)
	if err != nil {
		p.omit(detailEmail, "it is not an e-mail address such as alice@example.org")
	}
	for _, a := range list {
		all = append(all, a.Address)
	}
	return all
}

func (p person) caller() *api.CallerChange {
	c := api.CallerChange{Class: strings.ToLower(p.value(detailClass))}
	if c.Class != "" && !slices.Contains(state.Classes, c.Class) {
		p.omit(detailClass, "it is no class; write %s", strings.Join(state.Classes, ", "))
		c.Class = ""
	}
	text := p.value(detailCallerID)
	if i := strings.LastIndexByte(text, '<'); i >= 0 { // Asterisk's "name" <number>
		text = strings.TrimSuffix(text[i+1:], ">")
	}
	c.CallerID = p.publicNumber(detailCallerID, text)
	if c == (api.CallerChange{}) {
		return nil
	}
	return &c
}

func (p person) publicNumbers() (all []string) {
	for text := range strings.FieldsFuncSeq(p.value(detailNumber), func(c rune) bool { return strings.ContainsRune(",;:|\n", c) }) {
		if number := p.publicNumber(detailNumber, sheet.Trim(text)); number != "" {
			all = append(all, number)
		}
	}
	return all
}

var telephoneNumber = regexp.MustCompile(`^\+?[\d\s\p{Zs}()./-]{1,40}$`)

// publicNumber checks the form of a number; the node reads it by the rules of its country. The
// user's own extension, which a PBX fills in, is none.
func (p person) publicNumber(d detail, text string) string {
	switch {
	case text == "", text == api.ShortName(p.impi) && len(text) <= maxExtension:
	case decimal.MatchString(text):
		p.omit(d, "the number has a decimal point; %s", formatAsText)
	case !telephoneNumber.MatchString(text):
		p.omit(d, "it is not a telephone number such as +4930123456")
	case isDigits(text) && len(text) <= maxExtension:
		p.omit(d, "it is as short as an extension; write a public number such as +4930123456, or a further extension in a column impus")
	default:
		return text
	}
	return ""
}
