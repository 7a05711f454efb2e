package backup

import (
	"time"

	"bellwether/controller/state"
)

// intoService returns the commands that give a restored node its own groups and service address.
// The backup may be from a drain or a failover, and the nodes that had them may never return.
func intoService(st *state.State, node string) (cmds []state.Command) {
	for g := range st.Groups() {
		home, _ := st.Worker(g.Home)
		if home.Node != node {
			continue
		}
		if home.Mode == state.Drained {
			cmds = append(cmds, state.Command{SetMode: &state.SetMode{Worker: home.ID}})
		}
		if g.Serving != g.Home {
			cmds = append(cmds, state.Command{Takeover: &state.Takeover{
				Group: g.ID, From: g.Serving, To: g.Home, Epoch: g.Epoch, Reason: state.Operator, Forced: true, At: time.Now().UnixMilli(),
			}})
		}
	}
	if holder := st.Holder(node); holder != node {
		cmds = append(cmds, state.Command{MoveAddress: &state.MoveAddress{Node: node, From: holder, To: node}})
	}
	return cmds
}
