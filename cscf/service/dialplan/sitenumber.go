package dialplan

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/state"
)

// Emergency services take the caller's address from the caller id. So in a ring an emergency call
// shows a number of the site that it comes from, whoever makes it and whichever trunk carries it.

// blockDigits is in how many final digits the numbers of a DID block differ from its main number.
const blockDigits = 4

// showOwnNumber sets the caller ids of a subscriber's emergency call from Self.
func (s Sites) showOwnNumber(st *state.State, sub state.Subscriber, steps []Step) {
	var direct, main string
	location := s.LocationOf(s.Self)
	here := location.Site
	for _, t := range st.Trunks() {
		if !s.AtSite(t.Name) {
			continue
		}
		if number := CallerID(st, sub, t.Name); s.SiteOfNumber(st, number) == here {
			direct = cmp.Or(direct, number)
		}
		main = cmp.Or(main, t.Number)
	}
	own := st.Caller(sub.IMPI).EmergencyNumber
	var atHome string
	if site := s.SiteOfNumber(st, own); site != "" && site != here { // the user is away from that address
		own, atHome = "", own
	}
	for i, step := range steps {
		t, _ := st.Trunk(step.Trunk)
		usual := CallerID(st, sub, t.Name)
		if !s.AtSite(t.Name) && atHome != "" && s.SiteOfNumber(st, atHome) == s.SiteOf(s.Trunks[t.Name].PN) {
			usual = atHome
		}
		site := s.SiteOfNumber(st, usual)
		if site != "" && site != s.SiteOf(s.Trunks[t.Name].PN) { // it would name neither the caller's site nor the trunk's
			usual = ""
		}
		var number string
		switch {
		case !s.AtSite(t.Name):
			number = cmp.Or(direct, main, usual, t.Number) // a site without a number has nothing better
		case site == here:
			number = usual
		default:
			number = cmp.Or(t.Number, main, usual) // without one the provider shows that of the line
		}
		steps[i].CallerID = Format(st, t, cmp.Or(own, location.EmergencyCallerID, number))
	}
}

// SiteOfNumber returns the site whose trunks have a number, or "" if that is not known of exactly one. A trunk
// has its main number, those that are routed from it alone, and else those of its main number's block.
func (s Sites) SiteOfNumber(st *state.State, number string) (found string) {
	if !IsPublic(number) {
		return ""
	}
	routes := slices.Concat(incomingRoutes(st, number, func(r *state.Route) bool { return r.From != "" && len(r.Match) > len("+*") && isGlobal(r.Match) })...)
	best := 0
	for _, t := range st.Trunks() {
		fit := commonPrefix(t.Number, number)
		switch {
		case t.Number == number:
			fit += 2
		case slices.ContainsFunc(routes, func(r *state.Route) bool { return r.From == t.Name }):
			fit = len(number) + 1
		case fit < len(t.Number)-blockDigits:
			fit = 0
		}
		if site := s.SiteOf(s.Trunks[t.Name].PN); fit > best {
			best, found = fit, site
		} else if fit == best && site != found {
			found = ""
		}
	}
	return found
}

// commonPrefix returns the length of what two numbers begin with alike.
func commonPrefix(a, b string) (n int) {
	for n < len(a) && strings.HasPrefix(b, a[:n+1]) {
		n++
	}
	return n
}
