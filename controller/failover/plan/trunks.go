package plan

import (
	"slices"

	"bellwether/controller/state"
)

// warnOfTrunks warns if the trunks move to another group when workers are removed.
func (m *maker) warnOfTrunks(removed ...state.Worker) {
	st := m.v.State
	goes := func(g state.Group) bool {
		return slices.ContainsFunc(removed, func(w state.Worker) bool { return w.Group == g.ID })
	}
	old, ok := st.TrunkGroup()
	if !ok || len(st.Trunks()) == 0 || !goes(old) {
		return
	}
	m.warn("calls over trunks end with worker %s, and so do the callbacks of emergency calls", old.Home)
	from, _ := st.ServiceAddr(old.ID)
	for g := range st.Groups() {
		if g.Kind != state.PCSCF || goes(g) {
			continue
		}
		if to, _ := st.ServiceAddr(g.ID); to != from {
			m.warn("the trunks' address changes from %s to %s; tell each provider or PBX that knows the cluster by its address", from, to)
		}
		return
	}
}
