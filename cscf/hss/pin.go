package hss

import (
	"strconv"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
)

const serverParam = "s-cscf"

// PinServer adds a Route that names the callee's S-CSCF to a request for an I-CSCF.
// Retransmissions, the CANCEL and the ACK repeat the Route. So an I-CSCF without the
// transaction finds the S-CSCF where the call rings, even if the callee has moved since.
func PinServer(m *sipmsg.Message, s *state.State, domain string) {
	if _, sole := s.SoleGroup(state.SCSCF); sole {
		return
	}
	u, err := sipmsg.ParseURI(m.RequestURI())
	if err != nil {
		return
	}
	for _, id := range Identities(u) {
		impi, ok := s.PrivateIdentity(id)
		if !ok {
			continue
		}
		if g, ok := s.Assignment(state.SCSCF, impi); ok {
			m.Push(sipmsg.Route, "<sip:"+domain+";lr;"+serverParam+"="+strconv.FormatUint(uint64(g), 10)+">")
		}
		return
	}
}

// PinnedServer returns the S-CSCF that PinServer named if that is in service, else assigned.
func PinnedServer(m *sipmsg.Message, s *state.State, assigned state.GroupID) state.GroupID {
	route, ok := m.TopRoute()
	if !ok {
		return assigned
	}
	u, _ := sipmsg.ParseURI(route.URI) // a malformed URI has no parameter
	text, _ := u.Params.Value(serverParam)
	id, err := strconv.ParseUint(text, 10, 32)
	if g, _ := s.Group(state.GroupID(id)); err == nil && g.Kind == state.SCSCF && g.Serving != "" {
		return g.ID
	}
	return assigned
}
