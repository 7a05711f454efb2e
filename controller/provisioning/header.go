package provisioning

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"bellwether/controller/sheet"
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
	colPassword:  {"password", "passwd", "pwd", "pw", "pass", "secret", "sip password", "auth password"},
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

var columnByName = func() map[string]column {
	all := map[string]column{}
	for c, names := range columnNames {
		for _, name := range names {
			all[fold(name)] = column(c)
		}
	}
	return all
}()

// maxNameBytes bounds what is taken for the name of a column.
const maxNameBytes = 64

// fold drops from a name its letter case, its punctuation and a remark in brackets.
func fold(name string) string {
	if len(name) > maxNameBytes {
		return ""
	}
	name, _, _ = strings.Cut(name, "(")
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, name)
}

// header is the row that names the columns of a table.
type header struct {
	table sheet.Table
	line  int
	names []string
	index map[column]int
	twice []int // indexes of names whose column has an earlier name
	empty bool  // the table has no value at all
}

// maxTitleRows is how many rows with text may stand above a header.
const maxTitleRows = 100

// findHeader returns the row that names the most columns; its index is empty if no row
// names any.
func findHeader(t sheet.Table) header {
	best, rows := header{empty: true}, 0
	for row := range t.Rows {
		if row.Err == nil && isDecoration(row.Cells) {
			continue
		}
		h := header{table: t, line: row.Line, index: map[column]int{}}
		for i, cell := range row.Cells {
			h.names = append(h.names, sheet.Trim(cell.Text))
			if c, known := columnByName[fold(cell.Text)]; known && h.has(c) {
				h.twice = append(h.twice, i)
			} else if known {
				h.index[c] = i
			}
		}
		if best.empty = false; row.Err == nil && h.score() > best.score() {
			best = h
		}
		// The rows below a complete header are subscribers, whatever they hold.
		if rows++; rows > maxTitleRows || best.has(userColumns...) && len(best.index) > 1 {
			break
		}
	}
	return best
}

// score prefers a header that names the subscriber to any that does not.
func (h header) score() int {
	if h.has(userColumns...) {
		return len(h.index) + int(numColumns)
	}
	return len(h.index)
}

// has reports whether h has any of the columns.
func (h header) has(columns ...column) bool {
	return slices.ContainsFunc(columns, func(c column) bool { _, ok := h.index[c]; return ok })
}

// header picks the table with the best header, and reports the faults of that header.
func (p *importer) header(tables []sheet.Table) (h header, ok bool) {
	var all []header
	h.empty = true
	for _, t := range tables {
		next := findHeader(t)
		if all = append(all, next); next.score() > h.score() {
			h = next
		}
		h.empty = h.empty && next.empty
	}
	for _, other := range all {
		if other.table.Worksheet != h.table.Worksheet && other.has(userColumns...) {
			p.Warnings.Add("worksheets", h.line, "only the worksheet %q is imported; to import %q, save it as CSV", h.table.Worksheet, other.table.Worksheet)
		}
	}
	switch {
	case h.empty:
		p.fault(1, noSubscribers)
	case len(h.index) == 1 && !h.has(userColumns...) && !slices.ContainsFunc(h.names, looksLikeUser.MatchString):
		p.fault(h.line, noUserColumn)
	case len(h.index) == 0, len(h.index) == 1 && !h.has(colIMPI, colIMSI):
		// One ordinary word may be a value of a subscriber, so no cell is repeated.
		p.fault(1, "the line with the names of the columns is missing, or too few of them are known; begin the file with a line such as impi,password or imsi,k,opc")
	default:
		p.checkHeader(h)
	}
	return h, len(p.errs) == 0
}

const noUserColumn = "the column that names the user is missing; name it extension, username, impi or imsi"

// heading returns the name of a column as the file has it, on one line and without a
// remark in brackets.
func (h header) heading(i int) string {
	name, _, _ := strings.Cut(h.names[i], "(")
	return strings.Join(strings.FieldsFunc(name, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }), " ")
}

func (p *importer) checkHeader(h header) {
	for _, i := range h.twice {
		c := columnByName[fold(h.names[i])]
		if first, second := h.heading(h.index[c]), h.heading(i); first == second {
			p.fault(h.line, "the column %s appears twice; write it once", first)
		} else {
			p.fault(h.line, "the columns %s and %s both mean %s; remove or rename one of them", first, second, c)
		}
	}
	for _, name := range h.names {
		if c, ok := misspelt(name); ok && !h.has(c) {
			p.fault(h.line, "there is no column %q; write %s", name, c)
		}
	}
	switch {
	case len(p.errs) > 0:
	case !h.has(userColumns...):
		p.fault(h.line, noUserColumn)
	case h.has(colK) && !h.has(colOPc, colOP):
		p.fault(h.line, "there is a column %s, but no opc; add a column opc, or op", h.heading(h.index[colK]))
	}
}

// misspelt finds the column whose name is one typing error from an unknown name. To
// ignore such a column would silently keep an old value. Short names are too close
// to other words: IMEI is no IMSI.
func misspelt(name string) (column, bool) {
	name = fold(name)
	if _, known := columnByName[name]; !known {
		for c := range numColumns {
			if own := fold(c.String()); len(own) > 4 && oneEditApart(name, own) {
				return c, true
			}
		}
	}
	return 0, false
}

// oneEditApart reports whether one inserted, dropped, replaced or swapped byte makes a into b.
func oneEditApart(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return len(a) <= 1 && len(b) <= 1 || len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
}

// user returns the cell that names the subscriber of a row, and its index; -1: none.
func (h header) user(cells []sheet.Cell) (string, int) {
	for _, c := range userColumns {
		if i, ok := h.index[c]; ok && i < len(cells) && cells[i].Text != "" {
			return cells[i].Text, i
		}
	}
	return "", -1
}

// repeatedBy reports whether a row is the header again, as in concatenated files.
func (h header) repeatedBy(cells []sheet.Cell) bool {
	return slices.EqualFunc(h.names, cells, func(name string, c sheet.Cell) bool { return name == sheet.Trim(c.Text) })
}

// isRemark reports whether a row is a comment or a total. In another column than
// the subscriber's, such a word may be a name or a password.
func (h header) isRemark(cells []sheet.Cell) bool {
	first := cells[0].Text
	if _, at := h.user(cells); at > 0 {
		return false
	}
	return total.MatchString(first) || strings.HasPrefix(first, "#") && !sheet.FormulaError(first)
}

// usage is what any row has in a column.
type usage struct{ filled, namesUser bool }

// record picks the cells of the known columns, and notes how each column is used.
func (h header) record(row sheet.Row, used []usage) *record {
	r := &record{line: row.Line, width: len(row.Cells)}
	if _, at := h.user(row.Cells); at >= 0 {
		used[at].namesUser = true
	}
	for i, cell := range row.Cells {
		switch {
		case i < len(used):
			used[i].filled = used[i].filled || cell.Text != ""
		case cell.Text != "" && h.table.Worksheet == "":
			r.err = h.widthError(r.width)
		}
	}
	if h.table.Worksheet == "" && slices.ContainsFunc(h.names[min(r.width, len(h.names)):], func(name string) bool { return name != "" }) {
		r.err = h.widthError(r.width)
	}
	for c, i := range h.index {
		if i < r.width {
			r.cells[c] = row.Cells[i]
		}
	}
	return r
}

func (h header) widthError(width int) error {
	if width > len(h.names) {
		return fmt.Errorf("there are %d columns; write %d, as in line %d, and put a value with a separator in quotes", width, len(h.names), h.line)
	}
	return fmt.Errorf("there are %d columns; write %d, as in line %d", width, len(h.names), h.line)
}

var hexDigits = regexp.MustCompile(`[0-9A-Fa-f]{8}`)

// unused lists the columns without a meaning, and those that give way to another in
// naming the subscribers. A column whose name may be a key is given by its number.
func (h header) unused(used []usage) string {
	const maxListed = 30
	var names []string
	for i, name := range h.names {
		c, known := columnByName[fold(name)]
		superseded := known && slices.Contains(userColumns, c) && used[i].filled && !used[i].namesUser
		if known && !superseded || name == "" && !used[i].filled {
			continue
		}
		if len(names) == maxListed {
			return strings.Join(names, ", ") + " and more"
		}
		if fold(name) == "" || hexDigits.MatchString(name) {
			name = fmt.Sprintf("column %d", i+1)
		}
		names = append(names, name)
	}
	return strings.Join(names, ", ")
}
