package provisioning

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/sheet"
)

// Faults has a line for each fault of an import file.
type Faults []string

// Error is all of them.
func (e Faults) Error() string { return strings.Join(e, "\n") }

// MaxFaults is how many faults of a file are told.
const MaxFaults = 20

// File is what an import file says.
type File struct {
	Updates  []api.SubscriberUpdate
	Warnings api.ImportWarnings
}

// Read reads subscribers from a table with a row of column names (CSV or .xlsx), or
// from JSON. A user without a domain gets the given one; of passwords it keeps the
// hashes that are asked for. Its error is Faults, or that r broke. The name is that
// of the file, for errors.
func Read(name string, r io.Reader, domain string, keep Algorithms) (File, error) {
	p := &importer{name: name, domain: strings.ToLower(domain), keep: keep, seen: map[string]int{}}
	file, err := sheet.Read(r, api.MaxImportBytes)
	if format, ok := errors.AsType[sheet.FormatError](err); ok {
		p.errs = Faults{name + ": " + format.Error()}
	} else if err != nil {
		return File{}, fmt.Errorf("read %s: %w", name, err)
	} else {
		p.read(file)
	}
	if len(p.errs) >= MaxFaults {
		p.errs = append(p.errs, name+": and perhaps more; fix these first")
	}
	if len(p.errs) > 0 {
		return File{}, append(p.errs, name+": nothing was imported")
	}
	return p.File, nil
}

type importer struct {
	File
	name       string
	domain     string
	keep       Algorithms
	headings   headings
	details    detailColumns
	warnedIMSI bool
	seen       map[string]int // line of each IMPI and identity
	identities int
	errs       Faults

	skipped, lastSkipped int // how many subscribers, and the index of the last one's warning
	affected             []affected
	disabled             []api.SubscriberUpdate
}

// headings has the file's own name for each of its columns.
type headings [numColumns]string

// record is the cells of one subscriber, by column.
type record struct {
	line  int
	cells [numColumns]sheet.Cell
	width int   // how many cells its row has
	err   error // why its row cannot be read
	// exported is true for the JSON of an export, which no spreadsheet has touched.
	exported bool
	skip     string // why the subscriber is left out
	doubt    string // why it may be disabled, though it is imported
	disabled string // why it clearly is disabled, which ends the access of a user who exists
	enabled  bool   // a column says so

	details   []sheet.Cell // in the order of the file's detailColumns; nil: none
	spansRows bool         // as in sheet.Row
}

func (p *importer) fault(line int, format string, args ...any) {
	if len(p.errs) < MaxFaults {
		p.errs = append(p.errs, fmt.Sprintf("%s:%d: %s", p.name, line, shorten(fmt.Sprintf(format, args...))))
	}
}

// shorten cuts the middle out of a message that repeats a long cell.
func shorten(message string) string {
	const kept = 300 // bytes at each end
	if len(message) <= 2*kept {
		return message
	}
	return strings.ToValidUTF8(message[:kept]+"..."+message[len(message)-kept:], "")
}

const noSubscribers = "there are no subscribers; write impi,impus,password and a line for each"

var sqlDump = regexp.MustCompile(`(?m)^((?i:INSERT INTO \S+ ?(\(|VALUES)|CREATE TABLE .*\()|-- (MySQL|MariaDB|PostgreSQL database) dump)`)

// read counts the records before it hashes any, so a file over the limit is refused early.
func (p *importer) read(file sheet.File) {
	var records []*record
	if isJSON(file.Text) {
		records, p.details = jsonRecords(file.Text), jsonDetails
	} else if sqlDump.MatchString(file.Text[:min(len(file.Text), 1<<16)]) {
		p.fault(1, "this is an SQL dump; save the table as CSV, with a line that names the columns")
	} else if h, ok := p.header(file); ok {
		for c, i := range h.Index {
			p.headings[c] = h.Heading(i)
		}
		records = p.records(h)
	}
	switch {
	case len(p.errs) > 0:
		return
	case len(records) == 0:
		p.fault(1, noSubscribers)
	case len(records) > api.MaxImport:
		p.fault(records[api.MaxImport].line, "there are more than %d subscribers; import them in parts", api.MaxImport)
		return
	}
	p.Updates = make([]api.SubscriberUpdate, 0, len(records))
	for i, r := range records {
		records[i] = nil // lets the collector have the record
		if p.subscriber(r); p.identities > api.MaxImportIdentities {
			p.fault(r.line, "there are more than %d identities; import the subscribers in parts", api.MaxImportIdentities)
			return
		}
		if len(p.errs) == MaxFaults {
			return
		}
	}
	p.warnOfFallbacks()
	p.addDisabled()
}

// records returns the rows below the header that hold a subscriber, at most one more
// than the limit.
func (p *importer) records(h *header) []*record {
	var records []*record
	skipped := 0
	body, namesUser := h.Body(), make([]bool, len(h.Names))
	status, passwords := statusColumns(h), passwordColumnsOf(h)
	for kind, row := range body.Rows {
		if row.SpansRows {
			p.Warnings.Add("quotes", row.Line, "a quoted cell spans lines that look like rows, and these are not imported; if they are subscribers, remove the stray quotes")
		}
		switch kind {
		case sheet.Title:
			if user, _ := h.Key(row.Cells); looksLikeUser.MatchString(user) && !strings.HasPrefix(row.Cells[0].Text, "#") {
				p.fault(row.Line, "this subscriber is above the column names of line %d; move that line to the top", h.Line)
			} else if skipped++; skipped == 1 {
				p.Warnings.Add("skipped", row.Line, "skipped, like everything above the column names of line %d", h.Line)
			}
		case sheet.Remark:
			p.Warnings.Add("skipped", row.Line, "skipped: a comment or a total")
		case sheet.Note:
			p.Warnings.Add("skipped", row.Line, "skipped: a note below the table")
		default:
			r := newRecord(h, row, namesUser)
			passwords.apply(r, row.Cells)
			if r.err == nil && !r.namesUser() && !r.hasSecret() {
				p.Warnings.Add("skipped_row", row.Line, "skipped: it has neither a user nor a phone's secret")
				continue
			}
			p.details.apply(r, row)
			for _, c := range status {
				cell := ""
				if c.index < r.width {
					cell = row.Cells[c.index].Text
				}
				c.apply(r, cell)
			}
			records = append(records, r)
		}
		if len(records) > api.MaxImport {
			break
		}
	}
	for _, r := range records {
		if r.err == nil {
			r.err = body.Shifted(r.width)
		}
	}
	for n, c := range p.details {
		p.details[n].filled = body.Filled[c.index]
	}
	p.warnOfUnused(h, body, namesUser)
	return records
}

var looksLikeUser = regexp.MustCompile(`^(\S+@\S+|\+?\d{3,15})$`)

// subscriber adds the update that a record gives, or its faults.
func (p *importer) subscriber(r *record) {
	if r.err != nil {
		p.fault(r.line, "%v", r.err)
		return
	}
	if r.skip != "" {
		p.skip(r)
		return
	}
	u, errs := (&row{record: r, headings: &p.headings, domain: p.domain, keep: p.keep, warnings: &p.Warnings}).update()
	for _, err := range errs {
		p.fault(r.line, "%v", err)
	}
	if len(errs) > 0 {
		return
	}
	names := []string{"IMPI " + u.IMPI}
	for _, id := range u.Identities {
		names = append(names, id.URI)
	}
	for _, name := range append(names, u.Numbers...) {
		if first, twice := p.seen[name]; twice && first != r.line {
			p.fault(r.line, "%s is on line %d already; give it once", name, first)
			return
		}
		p.seen[name] = r.line
	}
	u.Enabled = r.enabled && r.doubt == "" && !u.HasPassword() && u.AKA == nil
	p.Updates = append(p.Updates, u)
	if r.details != nil && !p.addDetails(r) {
		return
	}
	p.identities += len(u.Identities) + len(u.Numbers)
	p.warnOfIMSI(u)
	if r.doubt != "" {
		p.Warnings.Add("status", r.line, "%s is imported as a working account, though %s", u.IMPI, r.doubt)
	}
}

// addDetails completes the last update, and reports whether it stays: a restriction may leave
// its row without an account.
func (p *importer) addDetails(r *record) (stays bool) {
	last := len(p.Updates) - 1
	row := person{record: r, columns: p.details, impi: p.Updates[last].IMPI, warnings: &p.Warnings}
	row.fill(&p.Updates[last])
	if r.skip != "" {
		p.Updates = p.Updates[:last]
		p.skip(r)
		return false
	}
	p.noteFallbacks(&row)
	return true
}

// namesUser reports whether a record has a value in one of the userColumns.
func (r *record) namesUser() bool {
	for _, c := range userColumns {
		if sheet.Trim(r.cells[c].Text) != "" {
			return true
		}
	}
	return false
}

// warnOfIMSI gives the IMSIWarning of the first row that has one. Only the node knows
// whether a row without identities is a new subscriber, who gets the default.
func (p *importer) warnOfIMSI(u api.SubscriberUpdate) {
	if p.warnedIMSI || u.AKA == nil {
		return
	}
	s, condition := u.NewSubscriber, ""
	if len(s.Identities) == 0 {
		s.Identities, condition = []api.Identity{{URI: "sip:" + s.IMPI}}, "for a new subscriber without identities in a column impus, "
	}
	if warning := IMSIWarning(s); warning != "" {
		p.warnedIMSI = true
		p.Warnings.Add("imsi_identity", u.Line, "%s%s (later rows are not reported)", condition, warning)
	}
}
