package ring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"bellwether/controller/api"
	"bellwether/tui/form"
)

// ownSite returns the site of a PN, unless that has just the name or the address of the PN.
func ownSite(p api.PN) string {
	if p.Site == cmp.Or(p.Name, p.Address) {
		return ""
	}
	return p.Site
}

// describeSite returns a line, or "" if nothing is set.
func describeSite(p api.PN) string {
	var parts []string
	for _, part := range [][2]string{{"", ownSite(p)}, {"area code ", p.AreaCode}, {"emergency caller id ", p.EmergencyCallerID}} {
		if part[1] != "" {
			parts = append(parts, part[0]+part[1])
		}
	}
	return strings.Join(parts, ", ")
}

// Find returns a PN, up or down, by what an operator calls it; "" is the one that answers.
func Find(r api.Ring, pn string) (api.PN, error) {
	p, ok := find(r, r.Names().Address(cmp.Or(pn, r.Self)))
	if !ok {
		return p, fmt.Errorf("the ring has no PN %.100q; see bellwether pn list", pn)
	}
	return p, nil
}

// settingsForm sends only the fields that are changed, so that it undoes no other change.
func settingsForm(source api.RingSource, p api.PN) form.Spec {
	fields := []form.Field{
		{Name: "name", Label: "Name", Value: p.Name, Hint: "such as munich"},
		{Name: "site", Label: "Site", Value: ownSite(p), Hint: "as its name"},
		{Name: "area", Label: "Area code", Value: p.AreaCode, Hint: "the ring's"},
		{Name: "id", Label: "Emergency caller id", Value: p.EmergencyCallerID, Hint: "its trunk's number"},
	}
	return form.Spec{
		Title: "pn set " + cmp.Or(p.Name, p.Address), Verb: "save", Changes: api.Administrator, Fields: fields,
		Send: func(ctx context.Context, _ *api.Client, v form.Values) (any, error) {
			setter, ok := source.(api.PNSetter)
			if !ok {
				return nil, errors.New("this ring cannot be changed from here")
			}
			var s api.PNSettings
			for i, dst := range []**string{&s.Name, &s.Site, &s.AreaCode, &s.EmergencyCallerID} {
				if value := strings.TrimSpace(v[fields[i].Name]); value != fields[i].Value {
					*dst = &value
				}
			}
			return cmp.Or(strings.TrimSpace(v["name"]), p.Address) + " is saved", setter.SetPN(ctx, p.Address, s)
		},
	}
}
