package dialplan

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

// The emergency numbers of the library and of the setting are reserved: they hide an extension
// with the same digits. The supplement, and any number behind a prefix, yield to an extension.

// usualAccessCodes stand for an outside line, whatever else their trunk carries.
var usualAccessCodes = []string{"9", "0"}

// sos is a dial string, read as an emergency number.
type sos struct {
	number string       // without a prefix; "": it is none
	via    *state.Route // that removes the prefix, or nil
	only   bool         // via may lead to an extension of a PBX, so no other trunk may take the call
	holder string       // who has the dial string as an extension, and gets the call instead
}

func (s sos) applies() bool { return s.number != "" && s.holder == "" }

// listed returns the numbers of the setting.
func listed(st *state.State) []string {
	if list, _ := st.Setting(state.EmergencySetting); list != "" {
		return strings.Split(list, ",")
	}
	return nil
}

func (c *country) reserved(st *state.State, dialled string) bool {
	return isDigits(dialled) && (c.emergency.matches(dialled) || slices.Contains(listed(st), dialled))
}

func (c *country) isEmergency(st *state.State, dialled string) bool {
	return c.reserved(st, dialled) || slices.Contains(c.supplement, dialled)
}

// withoutCode removes the country code, which some phones put before every number.
func (c *country) withoutCode(dialled string) string { return strings.TrimPrefix(dialled, c.code) }

// sosOf reads a Request-URI. Any host may be an alias of the home domain, except one that has its
// own route.
func (c *call) sosOf(requestURI string) sos {
	switch {
	case sipmsg.Emergency(requestURI):
		return c.sosOfURN(requestURI)
	case c.country == noCountry && listed(c.st) == nil:
		return sos{}
	}
	u, err := sipmsg.ParseURI(requestURI)
	if err != nil {
		return sos{}
	}
	dialled, _ := dialString(u)
	s := c.sosDialled(dialled)
	switch {
	case s.number == "" || u.Host != c.domain && c.st.OutgoingRoutes("@"+strings.ToLower(u.Host)) != nil:
		return sos{}
	case !c.country.reserved(c.st, c.country.withoutCode(dialled)) && Exists(c.st, u.AOR()):
		s.holder = u.AOR()
	}
	return s
}

// sosOfURN reads an emergency URN. The general number stands in for a service that has no number,
// or whose number alone has no trunk.
func (c *call) sosOfURN(urn string) sos {
	general, service := sos{number: c.country.sos}, sos{number: c.serviceNumber(urn)}
	if own := listed(c.st); own != nil {
		general = c.sosDialled(own[0])
	}
	hasTrunk := func(s sos) bool {
		trial := call{st: c.st, country: c.country, domain: c.domain}
		return trial.emergency(s)
	}
	if service.number == "" || !hasTrunk(service) && hasTrunk(general) {
		return general
	}
	return service
}

// sosDialled reads what a user has dialled.
func (c *call) sosDialled(dialled string) sos {
	digits := c.country.withoutCode(dialled)
	if !isDigits(digits) {
		return sos{}
	}
	s := c.recognise(dialled, c.st.MatchRoutes(nil, false, digits))
	if s.number != "" && !c.country.reserved(c.st, digits) {
		s.holder = cmp.Or(Identity(c.st, c.domain, dialled), s.holder)
	}
	if !s.only {
		s.number = c.country.sentAs(c.st, s.number)
	}
	return s
}

// recognise reads a dial string, given the routes of its digits.
func (c *call) recognise(dialled string, lists [][]*state.Route) sos {
	digits := c.country.withoutCode(dialled)
	switch {
	case !isDigits(digits):
		return sos{}
	case c.country.emergency.matches(digits):
		return sos{number: digits}
	case c.country.isHelpLine(digits) && !c.country.isEmergency(c.st, digits): // also if it begins like an access code
		return sos{}
	}
	s := sos{number: c.withoutPrefix(digits)}
	if r := c.firstRoute(lists, digits); r != nil {
		s = c.byRoute(r, digits, s.number)
	}
	switch {
	case s.number == "":
	case !c.country.reserved(c.st, digits):
		if s.number != digits && c.country.isValid(dialled) {
			return sos{}
		}
	case s.holder != "":
		return sos{number: digits}
	}
	return s
}

// withoutPrefix returns the emergency number that digits are, also after the national prefix, or "".
func (c *call) withoutPrefix(digits string) string {
	known := c.country.emergency.matches(digits) || slices.Contains(c.country.supplement, digits)
	switch rest := strings.TrimPrefix(digits, c.country.national); {
	case !known && c.country.isEmergency(c.st, rest):
		return rest
	case c.country.isEmergency(c.st, digits):
		return digits
	}
	return ""
}

// firstRoute returns the first route that leads to a trunk, or to the number's own user.
func (c *call) firstRoute(lists [][]*state.Route, number string) *state.Route {
	for _, routes := range lists {
		for _, r := range routes {
			if r.Trunk != "" || c.owns(r, number) {
				return r
			}
		}
	}
	return nil
}

// byRoute reads digits that a route matches. whole is what they are without the route.
func (c *call) byRoute(r *state.Route, digits, whole string) sos {
	sent := r.Rewrite(digits)
	behind := cmp.Or(c.withoutPrefix(digits[r.Strip:]), c.withoutPrefix(sent))
	switch {
	case whole == "" && behind == "":
		return sos{}
	case r.Trunk == "":
		return sos{number: whole, holder: r.Target()}
	case c.isAccessCode(r) && slices.Contains(c.country.supplement, digits):
		return sos{number: digits, via: r}
	case c.isAccessCode(r):
		return sos{number: cmp.Or(behind, whole), via: r}
	case sent != digits && c.country.reserved(c.st, sent) && r.Class != state.ClassInternal:
		return sos{number: sent, via: r, only: true}
	case c.leadsToProvider(r, digits):
		return sos{number: whole, via: r}
	}
	return sos{number: cmp.Or(whole, behind), holder: "an extension at " + r.Target()}
}

// leadsToProvider reports whether a route that is no access code takes digits outside, and not to a PBX.
func (c *call) leadsToProvider(r *state.Route, digits string) bool {
	prefix := strings.TrimSuffix(r.Match, "*")
	return (prefix == "" || prefix == digits) && c.isProvider(r.Trunk) || prefix == "" && len(c.providerRoutes()) == 0
}

// isAccessCode reports whether a route strips the code of an outside line, and not that of a PBX.
func (c *call) isAccessCode(r *state.Route) bool {
	return r.Strip > 0 && (slices.Contains(usualAccessCodes, r.Match[:r.Strip]) || c.isProvider(r.Trunk))
}

// isProvider reports whether a trunk has a route for emergency or national calls.
func (c *call) isProvider(trunk string) bool {
	return slices.ContainsFunc(c.providerRoutes(), func(r *state.Route) bool { return r.Trunk == trunk })
}

func (c *call) providerRoutes() []*state.Route {
	return slices.Concat(append(c.nationalRoutes(), c.st.OutgoingRoutes(state.MatchEmergency))...)
}
