package plan

import (
	"bellwether/controller/api"
	"bellwether/controller/state"
)

// A call can have its relay at the address of a P-CSCF that none of its messages pass.

// waitForGuests follows the other waits of a removal, which count most of these calls already.
func (m *maker) waitForGuests(n state.Node, forced bool) {
	for _, w := range m.on(n.Name) {
		switch calls := m.v.Guests[w.Group]; {
		case calls > 0 && forced:
			m.warnOfGuests(w)
		case forced, len(m.p.Removal.Waiting) > 0:
		case calls > 0:
			m.wait("%s with media at %s must end, or be cut off with --force", Plural(calls, "call"), n.Service)
		case w.Kind == state.PCSCF && m.v.UnknownGuests > 0:
			m.wait("%s did not count its relayed calls; start its node, or repeat the command with --force", Plural(m.v.UnknownGuests, "P-CSCF"))
		}
	}
}

// checkGuests refuses to remove a worker whose media ports are in use.
func (m *maker) checkGuests(w state.Worker, force bool) error {
	switch calls := m.v.Guests[w.Group]; {
	case calls > 0 && force:
		m.warnOfGuests(w)
	case calls > 0:
		return api.Errorf(api.Conflict, "worker %s still relays %s", w.ID, Plural(calls, "call")).
			Advise("drain it, and wait until the calls have ended").OrForce()
	case w.Kind == state.PCSCF && m.v.UnknownGuests > 0:
		m.warn("%s did not count its relayed calls; any that %s relays lose their audio", Plural(m.v.UnknownGuests, "P-CSCF"), w.ID)
	}
	return nil
}

func (m *maker) warnOfGuests(w state.Worker) {
	m.warn("this cuts off the audio of %s that %s relays", Plural(m.v.Guests[w.Group], "call"), w.ID)
}
