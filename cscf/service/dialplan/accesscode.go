package dialplan

import "bellwether/controller/state"

// afterAccessCode reports whether a user or a PBX reaches a route by an access code.
func (c *call) afterAccessCode(r *state.Route) bool {
	return isDigits(r.Match[:1]) && c.isAccessCode(r)
}

// sent returns the number that a route sends. After an access code, a local number gets the area
// code if its cost would otherwise be unknown.
func (c *call) sent(r *state.Route, called number) number {
	sent := c.country.rewrite(r, called)
	if sent.tariff != Unknown || len(sent.text) <= maxExtension || r.Prepend != "" || r.Class != "" || !c.afterAccessCode(r) {
		return sent
	}
	local, ok := c.country.local(c.st, sent.text)
	if global, _ := c.country.public("+" + sent.text); ok && !global.valid {
		return local
	}
	return sent
}

// directRoute returns the first route that a number after an access code, or in a routed domain,
// has when it is dialled alone, or nil.
func (c *call) directRoute(r *state.Route, called, sent number) *state.Route {
	service := false
	switch {
	case r.Match[0] == '@':
	case !c.afterAccessCode(r):
		return nil
	case !isGlobal(sent.text) || r.Prepend != "" && !sent.valid: // the route may prepend a PBX's access code
		sent = c.country.read(called.text[r.Strip:])
		service = c.country.short.matches(sent.text)
		if local, ok := c.country.local(c.st, sent.text); ok && !service {
			sent = local
		}
	}
	lists := c.st.MatchRoutes(nil, false, sent.text)
	if r.Incoming { // a block of "any" only refuses what the trunk's other routes leave
		lists = incomingRoutes(c.st, sent.text, func(o *state.Route) bool { return o.Match != "*" && (o.From == "" || o.From == r.From) })
	}
	if len(lists) > 0 && (service || isGlobal(sent.text)) {
		return shuffle(lists[0], c.id)[0]
	}
	return nil
}
