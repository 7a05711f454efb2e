package provisioning

import (
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/provisioning/sheet"
)

// restriction is the use of a column that has no setting here, and that an operator must know of.
type restriction struct {
	does    string // what the column does at its source
	safe    safeSide
	applies func(p *person, value string) bool // value is in lower case, and not empty
}

// safeSide is what a row gets in place of a restriction that cannot be carried over.
type safeSide int

const (
	onlyNamed safeSide = iota // it opens no account, trunk or message to anybody
	classInternal
	unreadableClass // classInternal, for a fault in the column class itself
	unreadableLimit // classInternal, for a fault in a limit
	privateOnly
	noMail
	noAccount
	noAccountWithoutNetworks
)

// outcome tells the operator what has become of the users, and how to change that.
func (s safeSide) outcome() string {
	switch s {
	case classInternal:
		return "these users get the class internal, unless the file has a column class"
	case unreadableClass, unreadableLimit:
		return "those whom it adds get the class internal"
	case privateOnly:
		return "these users register only from private addresses, unless the file has a column networks"
	case noMail:
		return "these users have no messages mailed to the addresses of their rows"
	}
	return "that is not imported for these users"
}

func isSet(_ *person, value string) bool { return meansEnabled.read(value) != disabled }

func isNot(usual string) func(*person, string) bool {
	return func(_ *person, value string) bool { return value != usual }
}

// endsWith also finds the word in a value such as recording_in_external=force.
func endsWith(words ...string) func(*person, string) bool {
	return func(_ *person, value string) bool {
		return slices.Contains(words, value[strings.LastIndexByte(value, '=')+1:])
	}
}

func isOtherNumber(p *person, value string) bool {
	return value != strings.ToLower(api.ShortName(p.impi))
}

// isNoDomain reports whether a context of FreeSWITCH is another than the usual one, which is the domain.
func isNoDomain(_ *person, value string) bool {
	return value != "default" && !strings.Contains(value, ".")
}

func demandsSRTP(p *person, value string) bool {
	return isSet(p, value) && meansEnabled.read(p.text(detailOptionalSRTP)) != enabled
}

// demandsTLS reads a list such as udp,tcp,tls, or the name of a transport such as 0.0.0.0-tls.
func demandsTLS(_ *person, value string) bool {
	return !slices.ContainsFunc(strings.Split(value, ","), func(transport string) bool {
		return !strings.HasSuffix(transport, "tls") && !strings.HasSuffix(transport, "wss")
	})
}

// restrict applies the restrictions of the row's columns that have no setting.
func (p *person) restrict() {
	for n, c := range p.columns {
		r := c.restriction
		if r == nil {
			continue
		}
		value := strings.ToLower(strings.TrimPrefix(sheet.Trim(sheet.Literal(p.details[n].Text)), "'"))
		if value == "" || sheet.NoValue(value) || !r.applies(p, value) {
			continue
		}
		switch {
		case r.safe == noAccount:
			p.refuse(c.heading, r.does+", which has no setting here (empty the cell to import the user without that)")
		case r.safe == noAccountWithoutNetworks && !p.has(detailNetworks):
			p.refuse(c.heading, r.does+" (write its addresses in a column networks)")
		case r.safe == classInternal && !p.has(detailClass), r.safe == onlyNamed:
			p.fallBack(c.heading, r.does+", which has no setting here", r.safe)
		}
	}
}

// refuse leaves a row without an account.
func (p *person) refuse(heading, why string) {
	if p.skip == "" {
		p.skip = "the column " + heading + " " + why
	}
}

// fallback is a safe side that a row has got, and the column that is the cause.
type fallback struct {
	heading, why string
	safe         safeSide
}

// fallBack gives a row a safe side, and has it named.
func (p *person) fallBack(heading, why string, safe safeSide) {
	p.fallbacks = append(p.fallbacks, fallback{heading, why, safe})
}

func (p *person) hasFallenBack(safe safeSide) bool {
	return slices.ContainsFunc(p.fallbacks, func(f fallback) bool { return f.safe == safe })
}

// affected are the rows that have one fallback.
type affected struct {
	fallback
	line  int      // of the first
	users []string // the first maxNamed
	count int
}

// maxNamed is how many users one warning names.
const maxNamed = 100

// noteFallbacks adds those of a row that is imported.
func (p *importer) noteFallbacks(row *person) {
	for _, f := range row.fallbacks {
		i := slices.IndexFunc(p.affected, func(a affected) bool { return a.fallback == f })
		if i < 0 {
			i = len(p.affected)
			p.affected = append(p.affected, affected{fallback: f, line: row.line})
		}
		a := &p.affected[i]
		a.count++
		if len(a.users) < maxNamed {
			a.users = append(a.users, api.ShortName(row.impi))
		}
	}
}

// warnOfFallbacks gives one warning for each column, which names its users.
func (p *importer) warnOfFallbacks() {
	for _, a := range p.affected {
		users := strings.Join(a.users, ", ")
		if more := a.count - len(a.users); more > 0 {
			users += fmt.Sprintf(" and %d more", more)
		}
		p.Warnings = append(p.Warnings, api.ImportWarning{
			Cause: "restriction", Line: a.line, Text: fmt.Sprintf("the column %s %s; %s: %s", a.heading, a.why, a.safe.outcome(), users),
		})
	}
}
