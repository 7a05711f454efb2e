package scscf

import (
	"slices"
	"strings"

	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
)

// bindingIn is the binding that a Path or Record-Route entry of a P-CSCF names,
// 0 for any other entry.
func (c *CSCF) bindingIn(route string) uint64 {
	if t := c.tokenIn(route); t.Mode == token.Binding {
		return t.Binding
	}
	return 0
}

// tokenIn is the token of a Path or Record-Route entry; zero if the entry is not ours.
func (c *CSCF) tokenIn(route string) token.Token {
	a, err := sipmsg.ParseNameAddr(route)
	if err != nil {
		return token.Token{}
	}
	u, err := sipmsg.ParseURI(a.URI)
	if err != nil {
		return token.Token{}
	}
	t, _ := c.cfg.Sealer.Open(u.User)
	return t
}

// recordedBinding is the binding of the phone that sent a dialog-forming request
// or the response to one: that of the topmost P-CSCF in Record-Route, or 0.
func (c *CSCF) recordedBinding(m *sipmsg.Message) uint64 {
	for route := range m.Elements(sipmsg.RecordRoute) {
		if binding := c.bindingIn(route); binding != 0 {
			return binding
		}
	}
	return 0
}

// splitByPhone separates the contacts of the phone that has a binding, with all
// its flows (RFC 5626), from those of the user's other phones.
func (c *CSCF) splitByPhone(contacts []contact, binding uint64) (phone, others []contact) {
	bound := func(a contact) bool { return binding != 0 && len(a.Path) > 0 && c.bindingIn(a.Path[0]) == binding }
	instance := ""
	if i := slices.IndexFunc(contacts, bound); i >= 0 {
		instance = contacts[i].Instance()
	}
	for _, a := range contacts {
		if bound(a) || instance != "" && a.Instance() == instance {
			phone = append(phone, a)
		} else {
			others = append(others, a)
		}
	}
	return phone, others
}

// routeFor returns a route of ours as a request carries it: with the sips scheme
// if the request is secure (RFC 3261 §16.6 step 4).
func routeFor(m *sipmsg.Message, route string) string {
	if m.Secure() {
		return secureRoute(route)
	}
	return route
}

func secureRoute(route string) string {
	if rest, ok := strings.CutPrefix(route, "<sip:"); ok {
		return "<sips:" + rest
	}
	return route
}

// popRoute removes the topmost Route. A secure request stays secure.
func popRoute(m *sipmsg.Message) {
	secure := m.Secure()
	m.Pop(sipmsg.Route)
	if !secure || m.Secure() {
		return
	}
	if next, ok := m.TopRoute(); ok {
		m.ReplaceTop(sipmsg.Route, secureRoute("<"+next.URI+">"))
	}
}
