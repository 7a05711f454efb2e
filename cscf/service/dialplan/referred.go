package dialplan

import "bellwether/controller/state"

// FromTrunk returns a user part from a trunk as a phone would dial it.
func FromTrunk(st *state.State, t *state.Trunk, user string) string {
	national, global := countryOf(st).readings(t, user)
	return likelier(national, global, t.Format == state.FormatDigits).text
}

// Referred decides a transfer that a trunk asks for, with the trunk's class. user is a user part
// as received. Local is an identity that exists, so no feature code is reached, nor an emergency number.
func Referred(st *state.State, domain string, t *state.Trunk, user, callID string) Decision {
	c := call{st: st, country: countryOf(st), domain: domain, id: callID}
	c.Class = Class(st, t.Class)
	dialled, isNumber := clean(FromTrunk(st, t, user))
	if IsEmergency(st, domain, "sip:"+user+"@"+domain) {
		return Decision{Status: 403, Reason: ReasonClass}
	}
	if c.Local = Identity(st, domain, user); c.Local == "" && isNumber && (isDigits(dialled) || IsPublic(dialled)) {
		c.toNumber(dialled)
	}
	if c.Local != "" {
		return Decision{Local: c.Local}
	}
	return c.decide()
}
