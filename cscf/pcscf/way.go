package pcscf

import (
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

var _ transaction.Heir = (*CSCF)(nil)

// Way finds where an INVITE went of which there is only the CANCEL, or the ACK of
// its refusal. An ACK that leads along a route set goes its way by itself.
func (c *CSCF) Way(_ *transaction.Layer, m *sipmsg.Message, from transaction.Peer, send func([]transaction.Target)) bool {
	out := m.Clone()
	if from.Group != 0 {
		if m.Method() == "ACK" {
			return false
		}
		b, refused := c.towardsPhone(out, from, false)
		if refused != 0 {
			return false
		}
		send([]transaction.Target{{Message: out, To: transaction.Peer{Flow: c.table.reach(b)}}})
		return true
	}
	if _, inside := c.popOwn(m.Clone()); inside {
		if _, refused := c.dialogFromPhone(out, from, (*binding).sameHost); refused != 0 || m.Method() == "ACK" {
			return false
		}
	} else {
		b, _ := c.table.sender(from.Flow, c.home.Claim(c.core.State(), m).Identities, time.Now())
		if b == nil {
			return false
		}
		c.resolveTarget(out)
		c.enforceRoute(out, b)
	}
	if to, err := c.toSCSCF(out); err == nil {
		send([]transaction.Target{{Message: out, To: to}})
	}
	return true
}
