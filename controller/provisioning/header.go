package provisioning

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"bellwether/controller/provisioning/sheet"
)

// column is a meaning that a column of a file can have.
type column int

const (
	// A subscriber is named by the first of these four that its row fills.
	colIMPI column = iota
	colIMSI
	colUser
	colExtension

	colDomain
	colIMPUs
	colMSISDN
	colRealm
	colPassword
	colMD5
	colSHA256
	colHA1  // Kamailio's: MD5, for the user name without domain
	colHA1B // Kamailio's: MD5, for user@domain
	colK
	colOPc
	colOP
	colAMF
	numColumns
)

var userColumns = []column{colIMPI, colIMSI, colUser, colExtension}

// columnNames has the name of each column, then the other names that it is known by.
var columnNames = [numColumns][]string{
	colIMPI:      {"impi", "private identity", "private id", "private user identity"},
	colIMSI:      {"imsi"},
	colUser:      {"username", "user", "login", "sip user", "sip username", "auth user", "auth username", "auth id"},
	colExtension: {"extension", "ext"},
	colDomain:    {"domain", "sip domain"},
	colIMPUs:     {"impus", "impu", "identities", "public identity", "public identities", "public id", "public user identity", "sip uri", "aor"},
	colMSISDN:    {"msisdn", "msisdns", "e164"},
	colRealm:     {"realm"},
	colPassword:  slices.Concat(plainPasswords, phonePasswords),
	colMD5:       {"ha1_md5", "md5secret", "md5_cred"},
	colSHA256:    {"ha1_sha256"},
	colHA1:       {"ha1"},
	colHA1B:      {"ha1b"},
	colK:         {"k", "ki", "key", "security.k"},
	colOPc:       {"opc", "security.opc"},
	colOP:        {"op", "security.op"},
	colAMF:       {"amf", "security.amf"},
}

func (c column) String() string { return columnNames[c][0] }

var tableFormat = sheet.Format[column]{
	Names: columnNames[:], Keys: userColumns, Rank: rankOf,
	IsKey: regexp.MustCompile(`^\+?\d|@`).MatchString,
}

// numberedFormat is that of 3CX and of many lists: Number is the extension. AuthID is not used,
// because a ring has no user name beside the number.
var numberedFormat = func() sheet.Format[column] {
	f := tableFormat
	f.Names = slices.Clone(f.Names)
	f.Names[colUser], f.Names[colExtension] = []string{colUser.String()}, []string{colExtension.String(), "number"}
	return f
}()

func isAuthID(heading string) bool { return sheet.Fold(heading) == "authid" }

// headers reads a column number as the extension, unless another names the user.
func headers(file sheet.File) (all []header, best header) {
	all, best = tableFormat.Headers(file)
	if best.Has(colIMPI, colIMSI, colExtension, colIMPUs) || best.Has(colUser) && !isAuthID(best.Names[best.Index[colUser]]) {
		return all, best
	}
	if numbered, h := numberedFormat.Headers(file); h.Has(colExtension) {
		return numbered, h
	}
	return all, best
}

// header is the row that names the columns of a table.
type header = sheet.Header[column]

// header picks the table with the best header, and reports the faults of that header.
func (p *importer) header(file sheet.File) (_ *header, ok bool) {
	all, h := headers(file)
	p.details = detailColumnsOf(&h)
	for _, other := range all {
		switch name := other.Table.Worksheet; {
		case name == h.Table.Worksheet, other.Empty:
		case other.Has(userColumns...):
			p.Warnings.Add("worksheets", h.Line, "only the worksheet %q is imported; to import %q, save it as CSV", h.Table.Worksheet, name)
		default:
			p.Warnings.Add("worksheets", h.Line, "the worksheet %.40q is not imported: no column names the user", name)
		}
	}
	for _, name := range file.Hidden {
		p.Warnings.Add("worksheets", h.Line, "the worksheet %.40q is not imported: it is hidden", name)
	}
	switch {
	case h.Empty:
		p.fault(1, noSubscribers)
	case len(h.Index) == 1 && !h.Has(userColumns...) && !slices.ContainsFunc(h.Names, looksLikeUser.MatchString):
		p.fault(h.Line, noUserColumn)
	case len(h.Index) == 0, len(h.Index) == 1 && !h.Has(colIMPI, colIMSI) && (len(p.details) == 0 || !h.Has(userColumns...)):
		// One ordinary word may be a value of a subscriber, so no cell is repeated.
		p.fault(1, "the line with the names of the columns is missing, or too few of them are known; begin the file with a line such as impi,password or imsi,k,opc")
	default:
		p.checkHeader(&h)
	}
	return &h, len(p.errs) == 0
}

const noUserColumn = "the column that names the user is missing; name it extension, username, impi or imsi"

func (p *importer) checkHeader(h *header) {
	for _, err := range h.Resolve() {
		p.fault(h.Line, "%v", err)
	}
	switch {
	case len(p.errs) > 0:
	case !h.Has(userColumns...):
		p.fault(h.Line, noUserColumn)
	case h.Has(colK) && !h.Has(colOPc, colOP):
		p.fault(h.Line, "there is a column %s, but no opc; add a column opc, or op", h.Heading(h.Index[colK]))
	}
}

// newRecord picks the cells of the known columns, and notes which of them name the user.
func newRecord(h *header, row sheet.Row, namesUser []bool) *record {
	r := &record{line: row.Line, width: len(row.Cells), err: row.Err}
	user, _ := h.Key(row.Cells)
	for c, i := range h.Index {
		if i < r.width {
			r.cells[c] = row.Cells[i]
			namesUser[i] = namesUser[i] || user != "" && row.Cells[i].Text == user
		}
	}
	return r
}

// numberHeadings are the folded names under which other systems export a user's number.
var numberHeadings = []string{"extension", "ext", "number", "extensionnumber", "extno", "internalnumber", "directorynumber", "phonenumber", "numberalias"}

// warnOfUnused lists the columns that have values and no meaning, unless they are known to be
// harmless, and those that give way to another in naming the subscribers.
func (p *importer) warnOfUnused(h *header, body *sheet.Body[column], namesUser []bool) {
	var hints []string
	unused := h.List(func(i int) bool {
		c, known := h.Column(i)
		d, isDetail := p.details.at(i)
		isDetail = isDetail && (d != detailEmail || p.details.givesMailboxes())
		passedOver := known && c == colPassword && body.Filled[i] && (h.Index[c] != i || rankOf(c, h.Names[i]) == rankPIN)
		unknown := body.Unknown(i) && body.Filled[i] && senseOf(h.Names[i]) == 0 && vendorUses[sheet.Fold(h.Names[i])] != use(harmless)
		unused := unknown && !isDetail || passedOver || known && slices.Contains(userColumns, c) && body.Filled[i] && !namesUser[i]
		if hint := p.hint(h, i); unused && body.Filled[i] && hint != "" {
			hints = append(hints, "; "+hint)
		}
		return unused
	})
	if unused != "" {
		p.Warnings.Add("unused_columns", h.Line, "these columns are not used, and their values are not stored: %s%s", unused, strings.Join(hints, ""))
	}
}

// hint says how the unused column with an index can be used, or is "".
func (p *importer) hint(h *header, i int) string {
	switch d, _ := p.details.at(i); {
	case d == detailEmail:
		return fmt.Sprintf("to mail voice messages to %s, add a column mailbox with yes", h.Heading(i))
	case isAuthID(h.Names[i]) && !h.Has(colUser):
		number := h.Heading(h.Index[colExtension])
		return fmt.Sprintf("the phones must authenticate with %s (a cluster keeps %s if you name the column %[1]s impus)", number, h.Heading(i))
	case h.Has(colIMPUs) || !slices.Contains(numberHeadings, sheet.Fold(h.Names[i])):
		return ""
	}
	return fmt.Sprintf("to make %s the user's number, name that column impus (in a ring: extension, and remove the other column that names the user)", h.Heading(i))
}
