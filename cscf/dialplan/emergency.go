package dialplan

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// maxScanned bounds the national prefixes that are searched for a trunk of last resort.
const maxScanned = 256

// Emergency reports whether a Request-URI is an emergency number or URN for which there
// is a trunk.
func Emergency(st *state.State, requestURI string) bool {
	if st.RouteCount() == 0 {
		return false
	}
	domain, _ := st.Setting(state.DomainSetting)
	c := call{st: st, country: countryOf(st)}
	number := c.country.emergencyNumber(st, domain, requestURI)
	return number != "" && c.emergency(number)
}

// emergencyNumber returns the emergency number that a Request-URI means, or "". Any host
// may be an alias of the home domain, except one that has its own route.
func (c *country) emergencyNumber(st *state.State, domain, requestURI string) string {
	if sipmsg.Emergency(requestURI) {
		extra, _ := st.Setting(state.EmergencySetting)
		first, _, _ := strings.Cut(extra, ",")
		return cmp.Or(first, c.sos)
	}
	u, err := sipmsg.ParseURI(requestURI)
	if err != nil {
		return ""
	}
	dialled, _ := dialString(u)
	if c != noCountry { // some phones put the country code before every number
		dialled = strings.TrimPrefix(dialled, c.code)
	}
	if !c.isEmergency(st, dialled) || u.Host != domain && st.OutgoingRoutes("@"+strings.ToLower(u.Host)) != nil {
		return ""
	}
	if dialled == "112" && c.emergency.matches(dialled) {
		return c.sos
	}
	return dialled
}

func (c *country) isEmergency(st *state.State, dialled string) bool {
	if !isDigits(dialled) {
		return false
	}
	extra, ok := st.Setting(state.EmergencySetting)
	return c.emergency.matches(dialled) || ok && slices.Contains(strings.Split(extra, ","), dialled)
}

// areaPrefix is how the numbers near the cluster begin.
func (c *country) areaPrefix(st *state.State) string {
	if c == noCountry {
		return "+"
	}
	area, _ := st.Setting(state.AreaCodeSetting)
	return c.code + area
}

// emergency adds a step for each trunk that may carry an emergency call, and reports
// whether there is one.
func (c *call) emergency(number string) bool {
	c.Number = number
	lists := [][]*state.Route{c.st.OutgoingRoutes(number), c.st.OutgoingRoutes(state.MatchEmergency)}
	own := len(lists)
	lists = c.st.MatchRoutes(lists, false, c.country.areaPrefix(c.st))
	for routes := range c.st.OutgoingRoutesUnder(cmp.Or(c.country.code, "+")) {
		if lists = append(lists, routes); len(lists) >= maxScanned {
			break
		}
	}
	for i, routes := range lists {
		for _, r := range shuffle(routes, c.id) {
			switch {
			case r.Block || slices.ContainsFunc(c.Steps, func(s Step) bool { return s.Trunk == r.Trunk }):
			case i < own:
				c.addTrunk(r, r.Rewrite(number))
			default:
				c.addTrunk(r, number)
			}
		}
	}
	return c.markEmergency(number)
}

func (c *call) markEmergency(number string) bool {
	for i := range c.Steps {
		c.Steps[i].Ring = 0 // the caller keeps the place in the queue
	}
	c.Number, c.Emergency = number, len(c.Steps) > 0
	return c.Emergency
}
