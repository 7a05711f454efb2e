package reach

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
)

// ShowCaller puts the stored name of a user, if there is one, in place of what the phone claims in
// an initial INVITE. A call that withholds the number has neither.
func ShowCaller(st *state.State, domain, caller string, m *sipmsg.Message) {
	if m.Method() != "INVITE" || m.ToTag() != "" {
		return
	}
	name := st.NameOf(caller)
	switch {
	case name == "", service.AnonymousFrom(m):
	case m.WithholdsIdentity(), strings.HasPrefix(DialledCode(st, domain, m), withholdCode):
		setDisplayName(m, "")
	default:
		setDisplayName(m, name)
	}
}

// Answerer returns the P-Asserted-Identity for a user's response. One who withholds the number has
// no name there, since the caller may be a web visitor.
func Answerer(st *state.State, identity string, resp *sipmsg.Message) string {
	a := sipmsg.NameAddr{Display: st.NameOf(identity), URI: identity}
	if a.Display == "" {
		return a.String()
	}
	if u, _ := st.MMTelOf(identity); u.Withhold || resp.WithholdsIdentity() {
		a.Display = ""
	}
	return a.String()
}

// showGroup writes a group's name before the caller's, since few phones show a Diversion.
func showGroup(m *sipmsg.Message, name string) {
	from, _ := m.From()
	setDisplayName(m, name+": "+cmp.Or(from.Display, dialplan.UserOf(from.URI)))
}

// setDisplayName sets that of From, which most phones show, and of P-Asserted-Identity.
func setDisplayName(m *sipmsg.Message, name string) {
	from, _ := m.From()
	from.Display = name
	m.Set(sipmsg.From, from.String())
	asserted := slices.Collect(m.Elements(sipmsg.PAssertedIdentity))
	m.Remove(sipmsg.PAssertedIdentity)
	for _, element := range asserted {
		a, _ := sipmsg.ParseNameAddr(element)
		a.Display = name
		m.Add(sipmsg.PAssertedIdentity, a.String())
	}
}
