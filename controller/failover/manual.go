package failover

import "bellwether/controller/state"

// ManualSetting, followed by the name of a node, is the setting that records who failed
// that node over.
const ManualSetting = "failover."

// Manual reports whether an operator failed a node over. Its groups and service
// addresses are then not given back automatically, but it still takes over when
// another node fails.
func Manual(st *state.State, node string) bool {
	_, ok := st.Setting(ManualSetting + node)
	return ok
}
