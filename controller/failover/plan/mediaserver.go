package plan

import (
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// switchMediaServerLast puts the other switches and the moves of addresses before the switch of
// a voicemail group. Its successor sends re-INVITEs at once, and a message that is lost with a
// moving address would cost each recording half a second.
func (m *maker) switchMediaServerLast() {
	isMedia := func(s Step) bool { return s.Switch != nil && s.move != nil && s.move.Kind == string(state.Voicemail) }
	first := slices.IndexFunc(m.p.Actions, isMedia)
	if first < 0 {
		return
	}
	var early, late []Step
	for _, s := range m.p.Actions[first:] {
		if s.Switch != nil && !isMedia(s) || s.Command != nil && s.Command.MoveAddress != nil {
			early = append(early, s)
		} else {
			late = append(late, s)
		}
	}
	for i, s := range append(early, late...) {
		m.p.Actions[first+i], m.p.Steps[first+i] = s, api.PlanStep{Text: s.Text, Move: s.move}
	}
}

// mediaCallsLostWith counts the calls, and the recordings that are not stored yet, of the group that
// the removal of a worker deletes. For the home of the mailboxes, that is the next home's group.
func (m *maker) mediaCallsLostWith(w state.Worker) int {
	if next, ok := m.v.State.Worker(m.newHome(w)); ok {
		w = next
	}
	return m.v.MediaCalls[w.Group]
}

// waitForMediaCalls is part of a node's removal. Force gives up only recordings that no store can take.
func (m *maker) waitForMediaCalls(n state.Node, force bool) {
	calls := 0
	for _, w := range m.on(n.Name) {
		calls += m.mediaCallsLostWith(w)
	}
	switch b, _ := m.mailboxes(); {
	case calls == 0:
	case force && !m.v.Workers[b.active.Node]:
		m.lose("the recordings of %s, since the mailboxes have no service", Plural(calls, "call"))
	default:
		m.wait("%s to mailboxes, attendants or rooms must end", Plural(calls, "call"))
	}
}
