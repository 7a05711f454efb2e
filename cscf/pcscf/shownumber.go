package pcscf

import (
	"slices"
	"strings"

	"bellwether/cscf/routing/home"
	"bellwether/cscf/sipmsg"
)

// showNumber gives the + to an asserted number that its HSS writes without one. Inside the core
// an identity stays as it is stored.
func (c *CSCF) showNumber(m *sipmsg.Message) {
	if v, _ := m.Value(sipmsg.PAssertedIdentity); v == "" {
		return
	}
	values, changed := slices.Collect(m.Elements(sipmsg.PAssertedIdentity)), false
	for i, v := range values {
		a, _ := sipmsg.ParseNameAddr(v) // a malformed one is nobody's
		global := home.Global(c.core.State(), a.URI)
		if global == a.URI {
			continue
		}
		if a.URI = global; strings.HasPrefix(global, "sip:") {
			a.URI += ";user=phone"
		}
		values[i], changed = a.String(), true
	}
	if !changed {
		return
	}
	m.Remove(sipmsg.PAssertedIdentity)
	for _, v := range values {
		m.Add(sipmsg.PAssertedIdentity, v)
	}
}
