package dialplan

import (
	"cmp"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service"
	"bellwether/cscf/sipmsg"
)

// Outgoing decides a call from the user with the canonical identity caller. The
// Request-URI has the home domain in place of an alias.
func Outgoing(st *state.State, domain, caller, requestURI, callID string) Decision {
	return outgoing(st, domain, caller, requestURI, callID, MaxSteps)
}

func outgoing(st *state.State, domain, caller, requestURI, callID string, limit int) Decision {
	country := countryOf(st)
	if country == noCountry && st.RouteCount() == 0 {
		return Decision{Local: requestURI}
	}
	c := call{st: st, country: country, domain: domain, id: callID, limit: limit}
	if s := c.sosOf(requestURI); s.applies() {
		c.setCaller(caller)
		c.emergencyID = st.Caller(c.user.IMPI).EmergencyNumber
		if c.emergency(s) {
			return c.Decision
		}
		return Decision{Local: requestURI, Number: s.number}
	}
	u, err := sipmsg.ParseURI(requestURI)
	if err != nil || u.User == "" || u.Host == "" && u.Scheme != "tel" || HasUser(st, u.AOR()) {
		return Decision{Local: requestURI}
	}
	c.setCaller(caller)
	if u.Scheme != "tel" && !(home.Network{Domain: domain}).Contains(st, u.Host) {
		c.toDomain(u)
	} else if dialled, ok := dialString(u); ok && !service.IsFeatureCode(dialled) {
		c.toNumber(dialled)
	}
	switch {
	case c.Status != 0 || len(c.Steps) > 0:
		return c.decide()
	case c.Local == "":
		c.Local = requestURI
	case u.Scheme == "sips":
		c.Local = strings.Replace(c.Local, "sip:", "sips:", 1)
	}
	return Decision{Local: c.Local, Number: c.Number, HelpLine: c.HelpLine}
}

// dialString returns what was dialled, without the # with which some phones end a number.
func dialString(u sipmsg.URI) (string, bool) {
	dialled, ok := clean(u.User)
	if number := strings.TrimSuffix(dialled, "#"); isDigits(strings.TrimPrefix(number, "+")) {
		return number, true
	}
	return dialled, ok
}

func (c *call) setCaller(identity string) {
	c.user = callerOf(c.st, identity)
	c.Class = Class(c.st, c.st.Caller(c.user.IMPI).Class)
}

func (c *call) toDomain(u sipmsg.URI) {
	if routes := c.st.OutgoingRoutes("@" + strings.ToLower(strings.TrimSuffix(u.Host, "."))); routes != nil {
		called := c.country.read(u.User)
		c.Number = called.text
		c.follow([][]*state.Route{routes}, called)
	}
}

func (c *call) toNumber(dialled string) {
	if c.Number, c.Local = dialled, Identity(c.st, c.domain, dialled); c.Local != "" {
		return
	}
	if s := c.helpLine(dialled, c.st.MatchRoutes(nil, false, c.country.withoutCode(dialled))); s.applies() && c.toHelpLine(s) {
		return
	}
	if called, ok := c.country.public(dialled); ok {
		c.toPublic(called)
	} else if isGlobal(dialled) || c.country.exits.matches(dialled) {
		c.Status, c.Reason = 484, ReasonIncomplete
	} else if routes := c.st.MatchRoutes(nil, false, dialled); c.cutsServiceNumber(routes, dialled) {
		c.toShort(dialled, routes)
	} else if routes != nil {
		c.follow(routes, c.country.private(dialled))
	} else if c.country.short.matches(dialled) {
		c.toShort(dialled, nil)
	} else if called, ok := c.country.local(c.st, dialled); ok {
		c.toPublic(called)
	}
}

func (c *call) toPublic(called number) {
	c.Number = called.text
	if c.Local = c.owner(called.text); c.Local != "" || c.st.RouteCount() == 0 {
		return
	}
	c.follow(c.st.MatchRoutes(make([][]*state.Route, 0, 8), false, called.text), called)
	c.decide()
}

// cutsServiceNumber reports whether an access code is only the start of a service number. The
// library also lists wide ranges of SMS codes, so a longer number counts only if it is free.
func (c *call) cutsServiceNumber(lists [][]*state.Route, dialled string) bool {
	r := c.firstRoute(lists, dialled)
	if r == nil || r.Match == dialled || !c.country.short.matches(dialled) || !c.isAccessCode(r) {
		return false
	}
	rest := dialled[r.Strip:]
	return !c.country.short.matches(rest) && (len(rest) < minService || c.country.free.matches(dialled))
}

// toShort sends a service number, such as 11833, unchanged over some routes and the national ones.
func (c *call) toShort(dialled string, lists [][]*state.Route) {
	c.service = true
	called := number{text: dialled, tariff: National}
	if c.country.costly(dialled) {
		called.tariff = PremiumRate
	}
	lists = append(lists, c.st.MatchRoutes(nil, false, c.country.areaPrefix(c.st))...)
	for i, routes := range lists {
		lists[i] = nil
		for _, r := range routes {
			plain := *r
			plain.Strip, plain.Prepend = 0, ""
			lists[i] = append(lists[i], &plain)
		}
	}
	c.follow(lists, called)
}

// owner returns the one identity that an international number belongs to, or "".
func (c *call) owner(number string) string {
	if identity := Identity(c.st, c.domain, number); identity != "" {
		return identity
	}
	for _, routes := range incomingRoutes(c.st, number, func(r *state.Route) bool { return r.Exact() || r.Subscribers }) {
		if users := c.users(routes[0], number); len(users) == 1 {
			return users[0]
		} else if code := c.mailboxCode(routes[0]); code != "" {
			return code
		} else if routes[0].Exact() {
			break
		}
	}
	if groupRoute(c.st, number) != nil {
		return "sip:" + number + "@" + c.domain
	}
	return ""
}

// mailboxCode returns the identity by which a phone reaches the mailbox of a route, or "". The login
// for outside callers has none.
func (c *call) mailboxCode(r *state.Route) string {
	if !strings.HasSuffix(r.Mailbox, "@"+c.domain) || service.IsAnyMailbox(r.Mailbox) || c.st.Lapsed(r, r.Mailbox) {
		return ""
	}
	return "sip:" + service.OwnMailboxCode + strings.TrimPrefix(r.Mailbox, "sip:")
}

// Dialled returns the number of a URI without its punctuation, or else its user part.
func Dialled(u sipmsg.URI) string {
	if dialled, ok := clean(u.User); ok {
		return strings.TrimSuffix(dialled, "#")
	}
	return cmp.Or(codeWithGlobal(u.User), u.User)
}

var unescapePlus = strings.NewReplacer("%2B", "+", "%2b", "+")

// codeWithGlobal cleans a feature code that an international number follows; "" if it is none.
func codeWithGlobal(user string) string {
	user, _, _ = strings.Cut(user, ";")
	code, number, _ := strings.Cut(unescapePlus.Replace(user), "+")
	code, _ = clean(code)
	if number, ok := clean(number); ok && strings.HasPrefix(code, "*") {
		return code + "+" + strings.TrimSuffix(number, "#")
	}
	return ""
}

// UserOf returns the user or the number of a canonical identity.
func UserOf(identity string) string { return userOf(identity) }

// Exists reports whether a canonical identity of the home domain HasUser, or is a ring group or a room.
func Exists(st *state.State, identity string) bool {
	if HasUser(st, identity) {
		return true
	}
	e, _ := st.Extension(userOf(identity))
	return e.Answers() && strings.HasPrefix(identity, "sip:")
}

// HasUser reports whether a canonical identity is a subscriber's, a PSI or an attendant.
func HasUser(st *state.State, identity string) bool {
	if _, ok := st.SubscriptionByIdentity(identity); ok {
		return true
	}
	_, psi := st.MatchPSI(identity)
	return psi != nil || st.UserServices(identity).Attendant || home.Absent(st, identity)
}

// Identity returns the existing identity with a name, extension or international number, or "".
func Identity(st *state.State, domain, user string) string {
	tel := "tel:" + user
	if !isGlobal(user) {
		tel += ";phone-context=" + domain
	}
	sip := sipmsg.URI{Scheme: "sip", User: user, Host: domain}.AOR()
	for _, identity := range []string{sip, tel} {
		if HasUser(st, identity) {
			return identity
		}
	}
	if e, _ := st.Extension(user); e.Answers() {
		return sip
	}
	if !isGlobal(user) {
		if _, ok := st.PrivateIdentity("tel:" + user); ok {
			return "tel:" + user
		}
		return ""
	}
	network, number := home.Network{Domain: domain}, sipmsg.URI{Scheme: "tel", User: user}
	return cmp.Or(network.MSISDN(st, number), network.AbsentNumber(st, number))
}
