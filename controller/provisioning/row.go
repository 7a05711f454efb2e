package provisioning

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/sheet"
	"bellwether/cscf/service/dialplan"
)

// row turns a record into an update. Any cell may hold a secret that slipped out of
// its column, so an error repeats a cell only when it has the form of an identity.
type row struct {
	*record
	headings *headings
	domain   string
	keep     Algorithms
	warnings *api.ImportWarnings

	values [numColumns]string
	errs   []error
}

func (r *row) fault(format string, args ...any) { r.errs = append(r.errs, fmt.Errorf(format, args...)) }

// heading names a column as the file does.
func (r *row) heading(c column) string { return cmp.Or(r.headings[c], c.String()) }

const formatAsText = "format the column as text and enter the values again"

// update returns the update, or every fault of the first step that has any.
func (r *row) update() (api.SubscriberUpdate, []error) {
	for c := range numColumns {
		r.values[c] = r.value(c)
	}
	var u api.SubscriberUpdate
	if len(r.errs) > 0 {
		return u, r.errs
	}
	u.Line, u.IMPI = r.line, r.impi()
	r.checkLeadingZeros()
	if len(r.errs) > 0 {
		return u, r.errs
	}
	if u.Realm = r.values[colRealm]; strings.EqualFold(u.Realm, RealmOf(u.IMPI)) {
		u.Realm = RealmOf(u.IMPI)
	}
	u.Identities, u.Numbers = r.identities(u.IMPI), r.numbers()
	r.setPassword(&u)
	u.AKA = r.usim(u.IMPI)
	if len(r.errs) == 0 {
		if err := u.Check(); err != nil {
			r.errs = append(r.errs, err)
		}
	}
	return u, r.errs
}

// value returns a cell without the marks of spreadsheets and databases.
func (r *row) value(c column) string {
	text := r.cells[c].Text
	if text == "" || r.exported {
		return text
	}
	text = sheet.Literal(text)
	trimmed := sheet.Trim(text)
	user, _, _ := strings.Cut(trimmed, "@")
	isNULL := trimmed == "NULL" || trimmed == `\N`
	isName := slices.Contains(userColumns, c) && !sheet.NoName(trimmed)
	switch {
	case sheet.FormulaError(trimmed):
		r.fault("the column %s has a spreadsheet's error mark in place of a value; correct the formula, or empty the cell", r.heading(c))
	case sheet.Rounded(trimmed), c != colPassword && sheet.Rounded(user):
		r.fault("a spreadsheet has rounded the number in the column %s; %s", r.heading(c), formatAsText)
	case !isName && sheet.NoValue(trimmed):
		if c == colPassword || !isNULL {
			r.warnings.Add("no_value", r.line, "the column %s has a mark for no value, such as NULL, and counts as empty", r.heading(c))
		}
		return ""
	}
	if c == colPassword && trimmed != "" {
		return text
	}
	trimmed = sheet.Unescape(trimmed)
	if digits, marked := strings.CutPrefix(trimmed, "'"); marked && isHex(digits) {
		return digits // the apostrophe that keeps leading zeros in a spreadsheet
	}
	return trimmed
}

var (
	plainUser = regexp.MustCompile(`^[\w+*][\w.+*~-]*$`)
	decimal   = regexp.MustCompile(`^\d+\.0+$`)
	// A number as a spreadsheet shows it: with a decimal or thousands point, or after a division by 0.
	pointed  = regexp.MustCompile(`^\+?(\d+\.\d+|\d{1,3}(\.\d{3})+)$`)
	infinite = regexp.MustCompile(`^\+?(?i:inf|infinity)$`)
	// The home domain that a phone derives from its IMSI (TS 23.003 §13.2).
	derivedDomain = regexp.MustCompile(`^ims\.mnc(\d{3})\.mcc(\d{3})\.3gppnetwork\.org$`)
)

// impi returns user@domain with the domain in lower case.
func (r *row) impi() string {
	at := slices.IndexFunc(userColumns, func(c column) bool { return r.values[c] != "" })
	if at < 0 {
		if first := slices.IndexFunc(userColumns, func(c column) bool { return r.headings[c] != "" }); first > 0 {
			r.fault("the column %s is empty; fill it in, or remove the line", r.heading(userColumns[first]))
		} else {
			r.fault("the IMPI is empty; write it as user@domain, or remove the line")
		}
		return ""
	}
	c := userColumns[at]
	text := strings.TrimPrefix(r.values[c], "sip:")
	if c == colIMSI {
		text = compact(strings.TrimPrefix(text, "imsi-"))
	}
	user, domain, complete := strings.Cut(text, "@")
	if complete && r.values[colDomain] != "" && !strings.EqualFold(domain, r.values[colDomain]) {
		r.fault("the columns %s and %s give different domains; give one of them", r.heading(c), r.heading(colDomain))
	}
	if !complete {
		domain = cmp.Or(r.values[colDomain], r.domain)
	}
	if lower := strings.ToLower(domain); lower != domain {
		if domain = lower; r.values[colPassword] == "" && r.hasHashes() {
			r.warnings.Add("domain_case", r.line, "the domain is stored in lower case: an HA1 that was made with its capitals will not match")
		}
	}
	impi := user + "@" + domain
	// An IMSI of a test network, 001..., is the only one that can lose zeros.
	shortened := isDigits(user) && (c == colIMSI && len(user) < 14 || !complete && len(user) == 13 && user[0] == '1' && r.values[colK] != "")
	switch {
	case shortened:
		r.fault("the IMSI has %d digits, not 15: a spreadsheet has dropped the zeros before it; %s", len(user), formatAsText)
	case decimal.MatchString(user) && !complete:
		r.fault("the number in the column %s has a decimal point; %s", r.heading(c), formatAsText)
	case pointed.MatchString(user) && !complete:
		r.fault("the number in the column %s has a decimal or thousands point; %s, or write user@domain if the point is meant", r.heading(c), formatAsText)
	case infinite.MatchString(user) && !complete:
		r.fault("the column %s has a mark for infinity in place of a name; correct it, or write user@domain if that name is meant", r.heading(c))
	case c == colIMSI && (!isDigits(user) || len(user) > 15):
		r.fault("the column %s is not an IMSI; write its 15 digits", r.heading(colIMSI))
	case !complete && (!plainUser.MatchString(user) || len(user) == 32 && isHex(user)),
		api.SubscriberUpdate{IMPI: impi}.Check() != nil:
		what := "user name; write it"
		if c == colIMPI {
			what = "IMPI; write it as user@domain,"
		}
		r.fault("the column %s holds no %s in ASCII, without spaces or a colon", r.heading(c), what)
	case c == colIMSI && !derives(user, domain):
		r.warnings.Add("imsi_domain", r.line, "a phone without an ISIM derives another domain than %s from the IMSI %s (TS 23.003 §13.2)", domain, user)
	}
	return impi
}

// derives reports whether a domain is that of an IMSI with an MNC of two or three digits.
func derives(imsi, domain string) bool {
	m := derivedDomain.FindStringSubmatch(domain)
	return m != nil && m[2] == imsi[:3] && (m[1] == imsi[3:6] || m[1] == "0"+imsi[3:5])
}

// maxExtension is the most digits of a bare number that is taken for an extension.
const maxExtension = 7

// listSeparator matches a comma or semicolon between identities; both also occur
// inside a URI.
var listSeparator = regexp.MustCompile(`[,;](\s|$|!?(sips?:|tel:|\+\d+([\s,;]|$)))`)

// oneSIPURI matches a word whose commas and semicolons are all in its user part.
var oneSIPURI = regexp.MustCompile(`^!?sips?:[^@:]*@[^@,;]*$`)

// identities reads the column impus, where the scheme and the domain may be left out.
func (r *row) identities(impi string) []api.Identity {
	var fields []string
	for word := range strings.FieldsSeq(r.values[colIMPUs]) {
		if strings.ContainsAny(word, ",;") && !oneSIPURI.MatchString(word) {
			word = listSeparator.ReplaceAllString(word, " $1")
		}
		fields = slices.AppendSeq(fields, strings.FieldsSeq(word))
	}
	for i, field := range fields {
		uri, barred := strings.CutPrefix(field, "!")
		if field == "|" || uri == "" {
			continue
		}
		uri = WithScheme(strings.TrimSuffix(strings.TrimPrefix(uri, "<"), ">"))
		switch bare := !strings.Contains(uri, ":"); {
		case bare && i > 0 && isDigits(uri) && strings.Contains(fields[i-1], "tel:"):
			r.fault("digits follow a telephone number in the column %s; write a number without spaces, and an extension as sip:user@domain", r.heading(colIMPUs))
			return nil
		case bare && uri != api.ShortName(impi) && isDigits(uri) && len(uri) > maxExtension:
			r.fault("a number in the column %s has no +, which a spreadsheet may have dropped; write tel:+number or sip:user@domain", r.heading(colIMPUs))
			return nil
		case bare && (uri == api.ShortName(impi) || isDigits(uri)):
			uri = "sip:" + uri + "@" + cmp.Or(r.domain, RealmOf(impi))
		case !slices.ContainsFunc([]string{"sip:", "sips:", "tel:"}, func(s string) bool { return strings.HasPrefix(strings.ToLower(uri), s) }):
			r.fault("word %d in the column %s is not a public identity; write it as sip:user@domain or tel:+number", i+1, r.heading(colIMPUs))
			return nil
		}
		if fields[i] = uri; barred {
			fields[i] = "!" + uri
		}
	}
	all, err := Identities(strings.Join(fields, " "), "")
	if err != nil {
		r.errs = append(r.errs, err)
	}
	return all
}

// numbers reads the column msisdn: international numbers (E.164), with or without +.
// A database may write them as a JSON array.
func (r *row) numbers() []string {
	var all []string
	for number := range strings.FieldsFuncSeq(r.values[colMSISDN], func(c rune) bool { return strings.ContainsRune(`,;[]"`, c) }) {
		if number = sheet.Trim(number); number == "" {
			continue
		}
		if decimal.MatchString(number) {
			r.fault("the number in the column %s has a decimal point; %s", r.heading(colMSISDN), formatAsText)
			continue
		}
		msisdn, err := dialplan.ParseMSISDN(number)
		if err != nil {
			r.fault("the number in the column %s %v", r.heading(colMSISDN), err)
			continue
		}
		all = append(all, "tel:"+msisdn)
	}
	return all
}

// compact drops the white space between groups of digits.
func compact(text string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsSpace(c) {
			return -1
		}
		return c
	}, text)
}

func isDigits(s string) bool { return s != "" && strings.Trim(s, "0123456789") == "" }

func isHex(s string) bool { return s != "" && strings.Trim(s, "0123456789abcdefABCDEF") == "" }
