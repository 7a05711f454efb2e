package provisioning

import "bellwether/controller/api"

// maxSkipped is how many skipped subscribers are named. Each may need a command of the operator.
const maxSkipped = 1000

// warnOfSkipped names the subscriber of a record that is left out.
func (p *importer) warnOfSkipped(r *record) {
	if p.skipped++; p.skipped > maxSkipped {
		p.Warnings[p.lastSkipped].More++
		return
	}
	// The other cells are not checked, so that they cannot refuse the file.
	named := row{record: r, headings: &p.headings, domain: p.domain, warnings: new(api.ImportWarnings)}
	for _, c := range append([]column{colDomain}, userColumns...) {
		named.values[c] = named.value(c)
	}
	name := named.impi()
	if len(named.errs) > 0 {
		name = "this subscriber"
	}
	p.lastSkipped = len(p.Warnings)
	p.Warnings = append(p.Warnings, api.ImportWarning{
		Cause: "skipped_subscriber", Line: r.line,
		Text: shorten(name + " is skipped: " + r.skip + "; if it exists already, it keeps working until 'bellwether subscriber remove'"),
	})
}
