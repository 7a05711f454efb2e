package dialplan

import (
	"cmp"
	"maps"
	"slices"

	"bellwether/controller/state"
)

// Location is the name of a ring's PN, and its site. The PNs of a site use each other's trunks.
type Location struct {
	Name string
	Site string // "": a site of the PN's name

	// These hold for the whole site, whichever of its PNs has them.
	AreaCode          string // "": the ring's
	EmergencyCallerID string // "": a number of the site's trunks
}

// SiteOf returns the site of the PN at an address. It returns the name of a site as it is.
func (s Sites) SiteOf(pn string) string { return cmp.Or(s.PNs[pn].Site, s.PNs[pn].Name, pn) }

// LocationOf returns what is in force for the PN at an address, or for a site.
func (s Sites) LocationOf(pn string) Location {
	l := Location{Name: s.PNs[pn].Name, Site: s.SiteOf(pn)}
	for _, other := range slices.Sorted(maps.Keys(s.PNs)) {
		if o := s.PNs[other]; s.SiteOf(other) == l.Site {
			l.AreaCode, l.EmergencyCallerID = cmp.Or(l.AreaCode, o.AreaCode), cmp.Or(l.EmergencyCallerID, o.EmergencyCallerID)
		}
	}
	return l
}

// AtSite reports whether a trunk is at a PN of the site of Self.
func (s Sites) AtSite(trunk string) bool { return s.SiteOf(s.Trunks[trunk].PN) == s.SiteOf(s.Self) }

// InArea returns a state in which local numbers are those of the site of a PN, or of a site.
// For "" it has the ring's area code.
func (s Sites) InArea(st *state.State, pn string) *state.State {
	area := cmp.Or(s.LocationOf(pn).AreaCode, s.RingAreaCode)
	if now, _ := st.Setting(state.AreaCodeSetting); area == now || s.PNs == nil {
		return st
	}
	local, _ := st.Apply(st.Index(), []state.Command{{Set: &state.Set{Name: state.AreaCodeSetting, Value: area}}})
	return local
}

// Detour returns the way over trunks to a public number that a decision has found to be the ring's own,
// if all PNs with trunks of that number's site are down. Else it has no steps.
func (s Sites) Detour(st *state.State, domain, caller, callID string, local Decision, down func(pn string) bool) Decision {
	if !IsPublic(local.Number) || local.HelpLine {
		return Decision{}
	}
	site := s.SiteOfNumber(st, local.Number)
	if site == "" || slices.ContainsFunc(st.Trunks(), func(t *state.Trunk) bool {
		pn := s.Trunks[t.Name].PN
		return s.SiteOf(pn) == site && !down(pn)
	}) {
		return Decision{}
	}
	c := call{st: st, country: countryOf(st), domain: domain, id: callID, limit: state.MaxTrunks * MaxSteps}
	c.setCaller(caller)
	if called, ok := c.country.public(local.Number); ok {
		c.Number = called.text
		c.follow(st.MatchRoutes(nil, false, called.text), called)
	}
	d, _ := s.Arrange(c.decide())
	d.Steps = slices.DeleteFunc(d.Steps, func(step Step) bool { return step.Trunk == "" || down(s.Trunks[step.Trunk].PN) })
	return d
}
