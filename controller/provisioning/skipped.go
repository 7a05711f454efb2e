package provisioning

import (
	"cmp"

	"bellwether/controller/api"
)

// maxSkipped is how many skipped subscribers are named. Each may need a command of the operator.
const maxSkipped = 1000

// skip names the subscriber of a record that is left out, and notes one who is disabled.
func (p *importer) skip(r *record) {
	// The other cells are not checked, so that they cannot refuse the file.
	named := row{record: r, headings: &p.headings, domain: p.domain, warnings: new(api.ImportWarnings)}
	for _, c := range append([]column{colDomain}, userColumns...) {
		named.values[c] = named.value(c)
	}
	u := api.SubscriberUpdate{IMPI: named.impi(), Line: r.line, Disabled: true}
	name, effect := u.IMPI, "it stays as it is"
	if len(named.errs) > 0 {
		name = "this subscriber"
	} else if r.disabled != "" && u.Check() == nil {
		p.disabled = append(p.disabled, u)
		effect = "its access ends, unless another row imports it"
	}
	if p.skipped++; p.skipped > maxSkipped {
		p.Warnings[p.lastSkipped].More++
		return
	}
	p.lastSkipped = len(p.Warnings)
	p.Warnings = append(p.Warnings, api.ImportWarning{
		Cause: "skipped_subscriber", Line: r.line,
		Text: shorten(name + " is skipped: " + cmp.Or(r.disabled, r.skip) + "; if it exists already, " + effect),
	})
}

// addDisabled adds an update for each disabled user who has no other row. An export may list
// a leaver beside the next holder of the number.
func (p *importer) addDisabled() {
	for _, u := range p.disabled {
		if _, listed := p.seen["IMPI "+u.IMPI]; !listed {
			p.seen["IMPI "+u.IMPI] = u.Line
			p.Updates = append(p.Updates, u)
		}
	}
}
