package dispatch

import "bellwether/cscf/sipmsg"

// deregisters reports whether a REGISTER removes all its contacts. Such a request must reach
// the P-CSCF that has the binding, and moves no user.
func deregisters(m *sipmsg.Message) bool {
	header, _ := m.Value(sipmsg.Expires)
	removes := false
	for v := range m.Elements(sipmsg.Contact) {
		contact, _ := sipmsg.ParseNameAddr(v) // "*" has no parameters
		expires, ok := contact.Params.Value("expires")
		if removes = expires == "0" || !ok && header == "0"; !removes {
			break
		}
	}
	return removes
}
