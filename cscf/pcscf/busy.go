package pcscf

import (
	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
)

var _ role.Connected = (*CSCF)(nil)

// BusyFlows implements role.Connected. A P-CSCF keeps no dialogs, so it knows only of relayed calls.
func (c *CSCF) BusyFlows() (flows []sipmsg.Flow) {
	if c.ibcf != nil {
		flows = c.ibcf.Connections()
	}
	users := c.alg.Users()
	c.table.mu.RLock()
	defer c.table.mu.RUnlock()
	for _, aor := range users {
		for b := range c.table.owned(aor) {
			flows = append(flows, b.Flow)
		}
	}
	return flows
}
