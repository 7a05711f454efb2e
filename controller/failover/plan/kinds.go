package plan

import (
	"bellwether/controller/api"
	"bellwether/controller/state"
)

// dispensable reports whether the cluster can do without w, or without its whole
// node. Registrations need a worker of each default kind; the last worker of another
// kind may go, with a warning.
func (m *maker) dispensable(w state.Worker, nodeGoes bool) bool {
	if m.replaced(w, nodeGoes) {
		return true
	}
	if w.Kind.Is(state.Default) {
		return false
	}
	m.warn("without %s no %s worker is up and in service", w.ID, w.Kind)
	return true
}

// checkRecords refuses to remove a worker whose group has records but no users,
// unless the worker is drained and has no calls. force overrides the calls, and the
// drain if the group is not served.
func (m *maker) checkRecords(w state.Worker, g state.Group, force bool) error {
	if !g.Kind.RecordsOnly() {
		return nil
	}
	if force && m.mediaCallsLostWith(w) > 0 {
		m.lose("calls to mailboxes, attendants or rooms, and the recordings that are not stored yet")
	}
	if force && m.mayHaveUncopiedAudio(w) {
		m.lose("voicemail audio that only %s has", w.Node)
	}
	calls := m.calls(g.ID) + m.v.MediaCalls[g.ID]
	switch {
	case g.Serving != "" && w.Mode != state.Drained:
		return api.Errorf(api.Conflict, "worker %s is in service and may have records", w.ID).
			Advise("drain it first, with 'bellwether worker drain " + w.ID + "'")
	case !force && m.newHome(w) != "" && m.mediaCallsLostWith(w) > 0:
		return api.Errorf(api.Conflict, "worker %s, which keeps the mailboxes, still has %s in its own group", m.newHome(w), Plural(m.mediaCallsLostWith(w), "call")).
			Advise("wait until the calls have ended").OrForce()
	case !force && m.mayHaveUncopiedAudio(w):
		return api.Errorf(api.Conflict, "node %s may have voicemail audio that the other nodes lack", w.Node).
			Advise("start it if it is down, and try again when the audio is copied; if that lasts, see 'bellwether status'").OrForce()
	case m.v.State.HasMailboxes(g.ID):
		return m.checkMailboxHome(w, force)
	case force:
	case g.Serving == "":
		return api.Errorf(api.Conflict, "the group of %s is not served and may have records", w.ID).
			Advise("start the node of worker " + g.Last + ", which served it last").OrForce()
	case calls > 0:
		return api.Errorf(api.Conflict, "worker %s still has %s", w.ID, Plural(calls, "call")).
			Advise("wait until the calls have ended").OrForce()
	}
	return m.checkWebhook(w, force)
}
