package webcall

import (
	"testing"

	"bellwether/controller/state"
)

func TestAPlannedSwitchIsNoLoss(t *testing.T) {
	st := newTwoProxies(t).st
	g := served(st)[0]
	takeover := func(why state.Reason) state.Command {
		return state.Command{Takeover: &state.Takeover{Group: g.ID, From: g.Serving, To: g.Serving, Epoch: g.Epoch, Reason: why, At: 7}}
	}
	for i, c := range []state.Command{takeover(state.Planned), takeover(state.Silent), {Unserve: &state.Unserve{Group: g.ID, Epoch: g.Epoch, At: 7}}} {
		after, results := st.Apply(2, []state.Command{c})
		if at, err := lastLoss(after), results[0].Check(); err != nil || at.IsZero() != (i == 0) {
			t.Errorf("command %d: the last loss is at %v, %v", i, at, err)
		}
	}
}
