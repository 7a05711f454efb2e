package profiles

import (
	"context"
	"fmt"
	"slices"

	"bellwether/controller/api"
	"bellwether/cscf/hss/ifc"
	"bellwether/cscf/sipmsg"
)

// CheckIFC evaluates every criterion that applies to an owner for the same request.
func (a *Admin) CheckIFC(ctx context.Context, q api.IFCQuery) (api.IFCCheck, error) {
	d, err := a.openServing(q.Owner)
	if err != nil {
		return api.IFCCheck{}, err
	}
	r, err := a.request(d, q)
	if err != nil {
		return api.IFCCheck{}, err
	}
	m := r.Message
	all, list := effective(a.sources(d)...)
	check := api.IFCCheck{Request: m.Method() + " " + m.RequestURI(), Case: r.Case.String(), Warnings: a.warnings(ctx, list)}
	if m.ToTag() != "" || slices.Contains([]string{"ACK", "CANCEL", "BYE", "PRACK", "UPDATE"}, m.Method()) {
		check.Warnings = append(check.Warnings, "this is not an initial request, so the S-CSCF applies no criteria to it")
	}
	for _, c := range all {
		result := api.IFCResult{IFC: c.describe(), Matches: c.Matches(r)}
		for _, f := range c.Explain(r) {
			f.Value = fmt.Sprintf("%.200s", f.Value)
			result.Findings = append(result.Findings, api.IFCFinding(f))
		}
		check.Results = append(check.Results, result)
	}
	return check, nil
}

func (a *Admin) request(d *draft, q api.IFCQuery) (*ifc.Request, error) {
	m, err := parseRequest(q.Request)
	if err != nil {
		return nil, invalid(err)
	}
	m.SetRequestURI(a.Home.Target(a.State, m.RequestURI())) // as the P-CSCF does
	r := &ifc.Request{Message: m, Registration: registrationType(m)}
	switch target, _ := a.Home.Identity(a.State, m.RequestURI()); {
	case q.Case != "":
		cases, err := sessionCases(q.Case)
		if err != nil {
			return nil, err
		}
		r.Case = cases[0]
	case d.owner.Kind == api.IFCOfPSI:
		r.Case = ifc.TerminatingUnregistered
	case slices.Contains(identities(d.document), target):
		r.Case = ifc.TerminatingRegistered
	}
	if q.Registration != "" {
		i, err := choose("registration type", q.Registration, api.RegistrationTypes()...)
		if err != nil {
			return nil, err
		}
		r.Registration = ifc.RegistrationType(i)
	}
	r.Registered = r.Case != ifc.TerminatingUnregistered && r.Case != ifc.OriginatingUnregistered
	return r, nil
}

func registrationType(m *sipmsg.Message) ifc.RegistrationType {
	value, _ := m.Value(sipmsg.Contact)
	contact, _ := sipmsg.ParseNameAddr(value) // "*" has no parameters
	expires, ok := contact.Params.Value("expires")
	if !ok {
		expires, _ = m.Value(sipmsg.Expires)
	}
	if expires == "0" {
		return ifc.DeRegistration
	}
	return ifc.InitialRegistration
}
