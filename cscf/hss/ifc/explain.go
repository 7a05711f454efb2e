package ifc

import "strings"

// String returns the name that the command line uses.
func (c SessionCase) String() string {
	return [...]string{"orig-registered", "term-registered", "term-unregistered", "orig-unregistered", "orig-cdiv"}[c]
}

// String returns the name that the command line uses.
func (t RegistrationType) String() string {
	return [...]string{"initial", "refresh", "deregister"}[t]
}

// String returns "" for the common part.
func (p ProfilePart) String() string { return [...]string{"", "registered", "unregistered"}[p] }

// String describes the condition, such as "not header Event ~ presence".
func (s *SPT) String() string {
	var text string
	switch s.Kind {
	case Case:
		text = s.Case.String()
	case Method:
		text = s.Name
		separator := ":"
		for _, t := range s.Registrations {
			text, separator = text+separator+t.String(), ","
		}
	case RequestURI:
		text = "uri"
	case SIPHeader:
		text = "header " + s.Name
	case SessionDescription:
		text = "sdp " + s.Name
	}
	if s.Content != "" {
		text += " ~ " + s.Content
	}
	if s.Negated {
		return "not " + text
	}
	return text
}

// Trigger describes the trigger point as a formula.
func (c *Criterion) Trigger() string {
	if len(c.groups) == 0 {
		return "always"
	}
	inner, outer := " and ", " or "
	if c.CNF {
		inner, outer = outer, inner
	}
	groups := make([]string, len(c.groups))
	for i, group := range c.groups {
		terms := make([]string, len(group))
		for j, s := range group {
			terms[j] = s.String()
		}
		if groups[i] = strings.Join(terms, inner); len(group) > 1 && len(groups) > 1 {
			groups[i] = "(" + groups[i] + ")"
		}
	}
	return strings.Join(groups, outer)
}

// Finding is the outcome of one condition.
type Finding struct {
	Condition string
	Holds     bool
	Value     string // the request's value; "" if it has none
}

// Explain returns the outcome of each condition from which Matches computes its result.
func (c *Criterion) Explain(r *Request) []Finding {
	var all []Finding
	if c.Part != CommonPart {
		actual := UnregisteredPart
		if r.Registered {
			actual = RegisteredPart
		}
		all = append(all, Finding{"while " + c.Part.String(), c.Part.includes(r.Registered), actual.String()})
	}
	for i := range c.SPTs {
		s := &c.SPTs[i]
		value, _ := s.find(r)
		all = append(all, Finding{s.String(), s.holds(r), value})
	}
	return all
}
