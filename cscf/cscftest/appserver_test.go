package cscftest_test

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/hss"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// appServer is a SIP server outside the cluster, played by a test.
type appServer struct{ *Phone }

// appServer returns the server at 198.51.100.n. Those up to 127 are trusted.
func (c *ims) appServer(n int) appServer {
	c.Apply(state.Command{Set: &state.Set{Name: state.TrustedPeersSetting, Value: "198.51.100.0/25"}})
	p := c.NewPhone("a", fmt.Sprintf("198.51.100.%d:5060", n), "", "sip:service@ims.test")
	p.Direct = func(m *sipmsg.Message) {
		text := m.RouteUser()
		if via, _ := m.TopVia(); !m.IsRequest() {
			text, _ = token.FromBranch(via.Branch())
		}
		group := groups[state.ICSCF][0]
		if t, ok := c.Sealer.Open(text); ok {
			group = t.Group
		}
		c.at(group).Deliver(transaction.Peer{Flow: p.Flow}, m)
	}
	return appServer{p}
}

func (s appServer) uri() string { return "sip:" + s.Addr.String() }

// proxied is a message as a stateless, record-routing proxy sends it on.
func (s appServer) proxied(m *sipmsg.Message) *sipmsg.Message {
	if m = m.Clone(); !m.IsRequest() {
		m.Pop(sipmsg.ViaHeader)
		return m
	}
	via, _ := m.TopVia()
	m.Push(sipmsg.ViaHeader, fmt.Sprintf("SIP/2.0/UDP %s;branch=z9hG4bK%.8x", s.Addr, sha256.Sum256([]byte(via.Branch()+m.RequestURI()))))
	if m.Pop(sipmsg.Route); m.ToTag() == "" {
		m.Push(sipmsg.RecordRoute, "<"+s.uri()+";lr>")
	}
	return m
}

// proxy forwards everything from now on. edit, if not nil, changes the requests outside dialogs.
func (s appServer) proxy(edit func(*sipmsg.Message)) appServer {
	s.Hear(func(m *sipmsg.Message) {
		if edit != nil && strings.Contains(strings.Join(values(m, sipmsg.Route), ""), ";odi=") {
			m = m.Clone()
			edit(m)
		}
		s.Post(s.proxied(m))
	})
	return s
}

// stamping is a proxy that copies P-Served-User into a header that the callee sees.
func (s appServer) stamping() appServer {
	return s.proxy(func(m *sipmsg.Message) {
		served, _ := m.Value(sipmsg.PServedUser)
		m.AddNamed("X-Trail", fmt.Sprint(s.Addr.Addr().As4()[3], " ", served))
	})
}

// secondLeg is the INVITE that a B2BUA makes of one.
func (s appServer) secondLeg(first *sipmsg.Message) *sipmsg.Message {
	return s.Request("INVITE", first.RequestURI(), "Route: "+values(first, sipmsg.Route)[1], "P-Asserted-Identity: <sip:alice@ims.test>")
}

const (
	origCase       = "<SessionCase>0</SessionCase>"
	termCase       = "<SessionCase>1</SessionCase>"
	termUnregCase  = "<SessionCase>2</SessionCase>"
	origUnregCase  = "<SessionCase>3</SessionCase>"
	divertedCase   = "<SessionCase>4</SessionCase>"
	inviteMethod   = "<Method>INVITE</Method>"
	registerMethod = "<Method>REGISTER</Method>"

	skippable = "<DefaultHandling>0</DefaultHandling>"
	required  = "<DefaultHandling>1</DefaultHandling>"
)

// criterion matches if all triggers do.
func criterion(priority int, server, handling string, triggers ...string) string {
	return fmt.Sprintf("<InitialFilterCriteria><Priority>%d</Priority><TriggerPoint><ConditionTypeCNF>0</ConditionTypeCNF>"+
		"<SPT><Group>0</Group>%s</SPT></TriggerPoint><ApplicationServer><ServerName>%s</ServerName>%s</ApplicationServer></InitialFilterCriteria>",
		priority, strings.Join(triggers, "</SPT><SPT><Group>0</Group>"), server, handling)
}

// setCriteria replaces the criteria of a subscriber's first service profile.
func (c *ims) setCriteria(impi string, criteria ...string) {
	raw, _ := hss.UserData(c.State(), impi)
	profile, rest, _ := strings.Cut(string(raw), "</ServiceProfile>")
	profile, _, _ = strings.Cut(profile, "<InitialFilterCriteria>")
	c.UserData(profile + strings.Join(criteria, "") + "</ServiceProfile>" + rest)
}

func (c *ims) wantCount(t *testing.T, event string, want uint64) {
	t.Helper()
	if got := c.s[0].Stats().Counters[event] + c.s[1].Stats().Counters[event]; got != want {
		t.Errorf("%s: counted %d, want %d", event, got, want)
	}
}
