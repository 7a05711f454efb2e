package ifc

import (
	"slices"
	"strconv"
	"strings"

	"bellwether/cscf/sipmsg"
)

const register = "REGISTER"

// Matches reports whether the request goes to the criterion's server.
func (c *Criterion) Matches(r *Request) bool {
	return c.Part.includes(r.Registered) && c.evaluate(func(s *SPT) bool { return s.holds(r) })
}

// ServesUnregistered reports whether some request to an unregistered user could match.
func (c *Criterion) ServesUnregistered() bool {
	return c.Part.includes(false) && c.evaluate(func(s *SPT) bool {
		switch {
		case s.Kind == Case:
			return (s.Case == TerminatingUnregistered) != s.Negated
		case s.Kind == Method && s.Name == register: // never a terminating request
			return s.Negated
		}
		return true
	})
}

func (p ProfilePart) includes(registered bool) bool {
	return p == CommonPart || (p == RegisteredPart) == registered
}

func (c *Criterion) evaluate(holds func(*SPT) bool) bool {
	fails := func(s *SPT) bool { return !holds(s) }
	for _, group := range c.groups {
		if c.CNF && !slices.ContainsFunc(group, holds) {
			return false
		}
		if !c.CNF && !slices.ContainsFunc(group, fails) {
			return true
		}
	}
	return c.CNF || len(c.groups) == 0
}

func (s *SPT) holds(r *Request) bool {
	_, found := s.find(r)
	return found != s.Negated
}

// find evaluates the SPT without its negation. value is the part of the request that
// matched, or else the last part that was compared.
func (s *SPT) find(r *Request) (value string, found bool) {
	switch s.Kind {
	case Case:
		return r.Case.String(), r.Case == s.Case
	case Method:
		method := r.Message.Method()
		if method == register && s.Name == register && len(s.Registrations) > 0 {
			return r.Registration.String(), slices.Contains(s.Registrations, r.Registration)
		}
		return method, len(method) == len(s.Name) && strings.EqualFold(method, s.Name)
	case RequestURI:
		uri := r.Message.RequestURI()
		return uri, s.content.match(uri) || s.content.anchored && s.content.match(hostOrNumber(uri))
	case SIPHeader:
		return s.findHeader(r.Message)
	default:
		return s.findLine(r.sessionDescription())
	}
}

// hostOrNumber returns the part of a Request-URI that TS 29.228 table F.1 compares. Other
// cores compare the whole URI, and profiles exist for both readings.
func hostOrNumber(uri string) string {
	u, err := sipmsg.ParseURI(uri)
	switch {
	case err != nil:
		return uri
	case u.Host == "":
		return u.User
	case u.Port != 0:
		return u.Host + ":" + strconv.Itoa(u.Port)
	}
	return u.Host
}

func (s *SPT) findHeader(m *sipmsg.Message) (last string, found bool) {
	if s.header != sipmsg.OtherHeader {
		for last = range m.Values(s.header) {
			if s.content.match(last) {
				return last, true
			}
		}
		return last, false
	}
	for name, value := range m.Headers() {
		if s.name.matchName(name) || len(name) == 1 && s.name.matchName(sipmsg.HeaderNamed(name).String()) {
			if last = value; s.content.match(value) {
				return value, true
			}
		}
	}
	return last, false
}

func (s *SPT) findLine(sdp []string) (last string, found bool) {
	for _, line := range sdp {
		if len(line) >= 2 && line[1] == '=' && s.name.matchName(line[:1]) {
			if last = line; s.content.match(last[2:]) {
				return last, true
			}
		}
	}
	return last, false
}
