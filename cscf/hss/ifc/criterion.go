package ifc

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"bellwether/cscf/sipmsg"
)

// Compile checks the exported fields of a criterion as Parse does, and prepares it for matching.
func Compile(c Criterion) (*Criterion, error) {
	d, err := Parse(c.element().encode())
	if err != nil {
		if e, ok := errors.AsType[*Error](err); ok {
			e.Line = 0
		}
		return nil, err
	}
	return d.Profiles[0].Criteria[0], nil
}

// XML returns the InitialFilterCriteria element.
func (c *Criterion) XML() []byte { return []byte(c.xml) }

func readCriterion(e *element) (*Criterion, error) {
	server, trigger := e.child("ApplicationServer"), e.child("TriggerPoint")
	name := server.child("ServerName")
	if u, err := sipmsg.ParseURI(name.text); err != nil || u.Host == "" || u.Headers != "" || !plainURI(name.text) {
		return nil, name.errorf("the server %.60q is not a SIP URI such as sip:as.example.org:5060", name.text)
	}
	c := &Criterion{
		Priority: e.child("Priority").number(),
		CNF:      trigger.child("ConditionTypeCNF").number() == 1,
		Server: Server{
			Name:                    name.text,
			Terminate:               server.child("DefaultHandling").number() == 1,
			ServiceInfo:             server.child("ServiceInfo").value(),
			IncludeRegisterRequest:  server.child(extension).child("IncludeRegisterRequest") != nil,
			IncludeRegisterResponse: server.child(extension).child("IncludeRegisterResponse") != nil,
		},
	}
	if part := e.child("ProfilePartIndicator"); part != nil {
		c.Part = RegisteredPart + ProfilePart(part.number())
	}
	spts := trigger.all("SPT")
	c.SPTs = make([]SPT, len(spts))
	groups := map[int][]*SPT{}
	for i, spt := range spts {
		if err := c.SPTs[i].read(spt); err != nil {
			return nil, err
		}
		for _, id := range c.SPTs[i].Groups {
			groups[id] = append(groups[id], &c.SPTs[i])
		}
	}
	for _, id := range slices.Sorted(maps.Keys(groups)) {
		c.groups = append(c.groups, groups[id])
	}
	c.xml = string(e.encode())
	return c, nil
}

// plainURI reports whether a URI can stand between < and > in a header.
func plainURI(uri string) bool {
	return len(uri) <= maxURI && !strings.ContainsFunc(uri, func(r rune) bool {
		return r <= ' ' || r > '~' || r == '<' || r == '>' || r == '"'
	})
}

func (s *SPT) read(e *element) error {
	subjects := e.filter(func(c *element) bool {
		return c.space == "" && slices.Contains([]Kind{RequestURI, Method, SIPHeader, Case, SessionDescription}, Kind(c.name))
	})
	if len(subjects) != 1 {
		return e.errorf("<SPT> needs exactly one of <RequestURI>, <Method>, <SIPHeader>, <SessionCase> and <SessionDescription>")
	}
	subject := subjects[0]
	s.Kind, s.Negated = Kind(subject.name), e.child("ConditionNegated").number() == 1
	for _, group := range e.all("Group") {
		s.Groups = append(s.Groups, group.number())
	}
	registrations := readRegistrations(e.child(extension))
	switch s.Kind {
	case Case:
		s.Case = SessionCase(subject.number())
		return nil
	case Method:
		if s.Name = strings.ToUpper(subject.text); s.Name == register {
			s.Registrations = registrations
		}
		if !isToken(s.Name) {
			return subject.errorf("%.40q is not one SIP method, such as INVITE", subject.text)
		}
		return nil
	case RequestURI:
		return s.readContent(subject)
	default:
		if err := s.readName(subject.children[0]); err != nil {
			return err
		}
		return s.readContent(subject.child("Content"))
	}
}

func isToken(s string) bool {
	return s != "" && strings.Trim(strings.ToUpper(s), "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-.!%*_+`'~") == ""
}

// readRegistrations also rewrites the list: some HSSs name all three types, but the schema
// allows two, and none means all.
func readRegistrations(ext *element) (types []RegistrationType) {
	var kept []*element
	for _, e := range ext.all("RegistrationType") {
		if t := RegistrationType(e.number()); !slices.Contains(types, t) {
			types, kept = append(types, t), append(kept, e)
		}
	}
	if len(types) == 3 {
		types, kept = nil, nil
	}
	if ext != nil {
		ext.children = slices.Concat(kept, ext.except("RegistrationType"))
	}
	return types
}

func (s *SPT) readName(e *element) (err error) {
	s.Name = e.text
	switch s.name, err = compileName(s.Name); {
	case err != nil:
		return e.errorf("%v", err)
	case s.name.re != nil:
	case s.Kind == SessionDescription && len(s.Name) != 1:
		return e.errorf("%.40q is not the type of an SDP line, such as m", s.Name)
	case !isToken(s.Name):
		return e.errorf("%.40q is not the name of a header, such as Event", s.Name)
	case s.Kind == SIPHeader:
		s.header = sipmsg.HeaderNamed(s.Name)
	}
	return nil
}

func (s *SPT) readContent(e *element) (err error) {
	s.Content = e.value()
	if s.content, err = compileContent(s.Content); err != nil {
		return e.errorf("%v", err)
	}
	return nil
}

func (c *Criterion) element() *element {
	server := node("ApplicationServer", leaf("ServerName", c.Server.Name), flag("DefaultHandling", c.Server.Terminate))
	if c.Server.ServiceInfo != "" {
		server.add(leaf("ServiceInfo", c.Server.ServiceInfo))
	}
	var includes []*element
	if c.Server.IncludeRegisterRequest {
		includes = append(includes, node("IncludeRegisterRequest"))
	}
	if c.Server.IncludeRegisterResponse {
		includes = append(includes, node("IncludeRegisterResponse"))
	}
	server.addExtension(includes)
	e := node("InitialFilterCriteria", leaf("Priority", c.Priority), server)
	if len(c.SPTs) > 0 {
		trigger := node("TriggerPoint", flag("ConditionTypeCNF", c.CNF))
		for i := range c.SPTs {
			trigger.add(c.SPTs[i].element())
		}
		e.add(trigger)
	}
	if c.Part != CommonPart {
		e.add(flag("ProfilePartIndicator", c.Part == UnregisteredPart))
	}
	return e
}

func (s *SPT) element() *element {
	subject := node(string(s.Kind))
	switch s.Kind {
	case Case:
		subject = leaf(subject.name, int(s.Case))
	case Method:
		subject.text = s.Name
	case RequestURI:
		subject.text = s.Content
	case SIPHeader:
		subject.add(leaf("Header", s.Name))
	case SessionDescription:
		subject.add(leaf("Line", s.Name))
	}
	if len(subject.children) > 0 && s.Content != "" {
		subject.add(leaf("Content", s.Content))
	}
	e := node("SPT", flag("ConditionNegated", s.Negated), subject)
	e.add(numbers("Group", s.Groups)...)
	e.addExtension(numbers("RegistrationType", s.Registrations))
	return e
}

func numbers[N int | RegistrationType](name string, values []N) (all []*element) {
	for _, n := range values {
		all = append(all, leaf(name, int(n)))
	}
	return all
}

func (e *element) addExtension(children []*element) {
	if len(children) > 0 {
		e.add(node(extension, children...))
	}
}
