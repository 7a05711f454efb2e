package profiles

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/cscf/hss/ifc"
)

// compile makes a criterion in conjunctive normal form.
func compile(n api.NewIFC, priority int) (*ifc.Criterion, error) {
	handling, errHandling := choose("default handling", cmp.Or(n.DefaultHandling, continueSession), continueSession, terminateSession)
	part, errPart := choose("registration state", cmp.Or(n.While, "any"), "any", "registered", "unregistered")
	var t trigger
	if err := cmp.Or(errHandling, errPart, t.addMethods(n.Methods, n.Registrations), t.addCases(n.Cases),
		t.addPatterns(ifc.RequestURI, "", n.URIs), t.addPatterns(ifc.SIPHeader, ":", n.Headers),
		t.addPatterns(ifc.SessionDescription, "=", n.SDP)); err != nil {
		return nil, err
	}
	server := strings.Trim(n.Server, " <>")
	if scheme, _, _ := strings.Cut(strings.ToLower(server), ":"); server != "" && !slices.Contains([]string{"sip", "sips", "tel", "http", "https"}, scheme) {
		server = "sip:" + server
	}
	c, err := ifc.Compile(ifc.Criterion{Priority: priority, Part: ifc.ProfilePart(part), CNF: true, SPTs: t.spts, Server: ifc.Server{
		Name: server, Terminate: handling == 1, ServiceInfo: n.ServiceInfo,
		IncludeRegisterRequest: n.IncludeRegisterRequest, IncludeRegisterResponse: n.IncludeRegisterResponse,
	}})
	if err != nil {
		return nil, invalid(err)
	}
	return c, checkTransport(c.Server.Name)
}

// choose returns the index of a word.
func choose(what, word string, words ...string) (int, error) {
	if i := slices.Index(words, strings.ToLower(word)); i >= 0 {
		return i, nil
	}
	return 0, api.Errorf(api.Invalid, "%.40q is not a %s", word, what).Advise("write one of " + strings.Join(words, ", "))
}

// trigger collects the groups of a trigger point.
type trigger struct {
	spts  []ifc.SPT
	group int // the next
}

// add requires one of the alternatives, or if negated none.
func (t *trigger) add(negated bool, alternatives ...ifc.SPT) {
	for i, s := range alternatives {
		s.Negated, s.Groups = negated, []int{t.group}
		if t.spts = append(t.spts, s); negated || i == len(alternatives)-1 {
			t.group++
		}
	}
}

func cutNot(condition string) (string, bool) {
	if len(condition) >= 4 && strings.EqualFold(condition[:4], "not ") {
		return condition[4:], true
	}
	return condition, false
}

func split(list string) []string { return strings.Fields(strings.ReplaceAll(list, ",", " ")) }

// initialMethods are the registered methods that can come outside a dialog.
var initialMethods = []string{"INVITE", "REGISTER", "MESSAGE", "SUBSCRIBE", "PUBLISH", "OPTIONS", "REFER", "NOTIFY"}

func (t *trigger) addMethods(list, registrations string) error {
	var types []ifc.RegistrationType
	for _, word := range split(registrations) {
		i, err := choose("registration type", word, api.RegistrationTypes()...)
		if err != nil {
			return err
		}
		types = append(types, ifc.RegistrationType(i))
	}
	list, negated := cutNot(strings.ToUpper(list))
	if len(types) > 0 && !slices.Contains(split(list), "REGISTER") {
		return api.Errorf(api.Invalid, "a registration type applies only to REGISTER").Advise("add REGISTER to the methods")
	}
	var spts []ifc.SPT
	for _, name := range split(list) {
		if !slices.Contains(initialMethods, name) {
			return api.Errorf(api.Invalid, "%.40q is not the method of an initial request", name).
				Advise("write some of " + strings.Join(initialMethods, ",") + ", or import XML")
		}
		s := ifc.SPT{Kind: ifc.Method, Name: name}
		if name == "REGISTER" {
			s.Registrations = types
		}
		spts = append(spts, s)
	}
	t.add(negated, spts...)
	return nil
}

// sessionCases returns the cases that a word means, the registered one first.
func sessionCases(word string) ([]ifc.SessionCase, error) {
	switch strings.ToLower(word) {
	case "orig", "originating":
		return []ifc.SessionCase{ifc.Originating, ifc.OriginatingUnregistered}, nil
	case "term", "terminating":
		return []ifc.SessionCase{ifc.TerminatingRegistered, ifc.TerminatingUnregistered}, nil
	}
	i, err := choose("session case", word, append(api.SessionCases(), "orig", "term")...)
	return []ifc.SessionCase{ifc.SessionCase(i)}, err
}

func (t *trigger) addCases(list string) error {
	list, negated := cutNot(list)
	var spts []ifc.SPT
	for _, word := range split(list) {
		cases, err := sessionCases(word)
		if err != nil {
			return err
		}
		for _, c := range cases {
			spts = append(spts, ifc.SPT{Kind: ifc.Case, Case: c})
		}
	}
	t.add(negated, spts...)
	return nil
}

// addPatterns reads conditions of the form NAME, separator, REGEXP. Without a separator there is no name.
func (t *trigger) addPatterns(kind ifc.Kind, separator string, conditions []string) error {
	for _, condition := range conditions {
		condition, negated := cutNot(condition)
		if strings.TrimSpace(condition) == "" {
			return invalid(errors.New("a condition is empty; leave it out"))
		}
		name, content, _ := strings.Cut(condition, separator)
		t.add(negated, ifc.SPT{Kind: kind, Name: name, Content: strings.TrimLeft(content, " ")})
	}
	return nil
}
