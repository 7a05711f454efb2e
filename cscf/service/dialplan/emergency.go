package dialplan

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/sipmsg"
)

// maxScanned bounds the prefixes that are searched for a trunk of last resort, or for access codes.
const maxScanned = 256

// Emergency reports whether a Request-URI is an emergency number or URN for which there
// is a trunk.
func Emergency(st *state.State, requestURI string) bool {
	if st.RouteCount() == 0 {
		return false
	}
	domain, _ := st.Setting(state.DomainSetting)
	c := call{st: st, country: countryOf(st), domain: domain}
	s := c.sosOf(requestURI)
	return s.applies() && c.emergency(s)
}

// IsEmergency reports whether a call to a Request-URI is an emergency call, with or without a
// trunk. Without one, an extension keeps even a reserved number.
func IsEmergency(st *state.State, domain, requestURI string) bool {
	c := call{st: st, country: countryOf(st), domain: domain}
	s := c.sosOf(requestURI)
	if !s.applies() {
		return sipmsg.Emergency(requestURI)
	}
	identity, _ := home.Network{Domain: domain}.Identity(st, requestURI)
	return !Exists(st, identity) || c.emergency(s)
}

// Configured reports whether a Request-URI is an emergency URN, or one of the emergency numbers
// of a node's configuration that is no subscriber's.
func Configured(st *state.State, n home.Network, numbers []string, requestURI string) bool {
	if sipmsg.Emergency(requestURI) {
		return true
	}
	u, err := sipmsg.ParseURI(requestURI)
	if number, _ := n.LocalNumber(st, u); err != nil || !slices.Contains(numbers, number) {
		return false
	}
	identity, _ := n.Identity(st, requestURI)
	_, subscriber := st.SubscriptionByIdentity(identity)
	return !subscriber
}

// EmergencyNumbers lists those of the country and of the setting.
func EmergencyNumbers(st *state.State) []string {
	return sorted(append(countryOf(st).emergencyNumbers(), listed(st)...))
}

// EmergencyForms lists the emergency numbers, also behind each prefix with which they can be dialled.
func EmergencyForms(st *state.State, domain string) []string {
	c := call{st: st, country: countryOf(st), domain: domain}
	return slices.DeleteFunc(c.candidates(), func(dialled string) bool { return !c.sosDialled(dialled).applies() })
}

// candidates lists the emergency numbers, also behind the national prefix and what routes strip,
// and what routes rewrite into them.
func (c *call) candidates() []string { return c.behindPrefixes(EmergencyNumbers(c.st)) }

func (c *call) behindPrefixes(numbers []string) (all []string) {
	codes := []string{""}
	for digit := '0'; digit <= '9'; digit++ {
		scanned := 0
		for routes := range c.st.OutgoingRoutesUnder(string(digit)) {
			for _, r := range routes {
				codes = append(codes, r.Match[:r.Strip])
				for _, number := range numbers {
					if rest, ok := strings.CutPrefix(number, r.Prepend); ok && r.Prepend != "" {
						all = append(all, r.Match[:r.Strip]+rest)
					}
				}
			}
			if scanned++; scanned >= maxScanned {
				break
			}
		}
	}
	for _, code := range sorted(codes) {
		for _, number := range numbers {
			all = append(all, code+number, code+c.country.national+number)
		}
	}
	return sorted(all)
}

// areaPrefix is how the numbers near the cluster begin.
func (c *country) areaPrefix(st *state.State) string {
	if c == noCountry {
		return "+"
	}
	area, _ := st.Setting(state.AreaCodeSetting)
	return c.code + area
}

// nationalRoutes returns the routes of the own area, and then those of the rest of the country.
func (c *call) nationalRoutes() [][]*state.Route {
	lists := c.st.MatchRoutes(nil, false, c.country.areaPrefix(c.st))
	for routes := range c.st.OutgoingRoutesUnder(cmp.Or(c.country.code, "+")) {
		if lists = append(lists, routes); len(lists) >= maxScanned {
			break
		}
	}
	return lists
}

// emergency adds a step for each trunk that may carry an emergency call, and reports
// whether there is one.
func (c *call) emergency(s sos) bool {
	if c.Number = s.number; s.only {
		c.addEmergency(s.via, s.number)
		return c.Emergency
	}
	c.addRoutesOf(s.number)
	c.addRoutesOf(state.MatchEmergency)
	c.addNational(s.via)
	return c.Emergency
}

// addRoutesOf adds the trunks of the called number's own routes, or of state.MatchEmergency.
func (c *call) addRoutesOf(match string) {
	for _, r := range c.ownFirst(shuffle(c.st.OutgoingRoutes(match), c.id)) {
		// The route of a supplementary number may be that of an extension.
		if match != c.Number || c.country.reserved(c.st, match) || c.isProvider(r.Trunk) {
			c.addEmergency(r, r.Rewrite(c.Number))
		}
	}
}

// addNational adds the trunks of the dialled access code, which may be nil, of the national routes,
// and of the usual access codes.
func (c *call) addNational(via *state.Route) {
	c.addAccessCode(via)
	for _, routes := range c.nationalRoutes() {
		for _, r := range c.ownFirst(shuffle(routes, c.id)) {
			c.addEmergency(r, c.Number)
		}
	}
	for _, code := range usualAccessCodes {
		for _, r := range shuffle(c.st.OutgoingRoutes(code), c.id) {
			if r.Strip > 0 {
				c.addAccessCode(r)
			}
		}
	}
}

// addAccessCode adds the trunk of a route, which may be nil. It keeps an access code that the
// route prepends for a PBX, but no area or country code.
func (c *call) addAccessCode(r *state.Route) {
	switch {
	case r == nil:
	case slices.Contains(usualAccessCodes, r.Prepend):
		c.addEmergency(r, r.Prepend+c.Number)
	default:
		c.addEmergency(r, c.Number)
	}
}

// addEmergency adds the trunk of a route, once, to an emergency call or to one for a help line.
func (c *call) addEmergency(r *state.Route, number string) {
	if !r.Block && !slices.ContainsFunc(c.Steps, func(s Step) bool { return s.Trunk == r.Trunk }) {
		c.Emergency = !c.HelpLine
		c.addTrunk(r, number)
		c.Steps[len(c.Steps)-1].Ring = 0 // the caller keeps the place in the queue
	}
}
