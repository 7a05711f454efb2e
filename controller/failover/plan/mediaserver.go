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
