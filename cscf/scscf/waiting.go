package scscf

import "bellwether/cscf/sipmsg"

// isBusy reports whether a request is a second call for a subscriber whose call waiting is off.
func (c *CSCF) isBusy(m *sipmsg.Message, impi string) bool {
	u, _ := c.core.State().MMTel(impi)
	return u.NoCallWaiting && m.Method() == "INVITE" && !c.callOf(m).AlwaysWaits(u) && c.dialogs.inOtherCall(impi, m.CallID())
}

// inOtherCall reports whether a subscriber has dialled a call, or answered one with another Call-ID:
// an INVITE may be retransmitted after its answer.
func (t *dialogTable) inOtherCall(impi, callID string) bool {
	own := text(callID)
	for l := range t.locked() {
		l.keepsUsers = true
		for _, e := range l.setsOf(impi) {
			if e.Owner == impi && e.Halves.Orig != "" || e.Callee == impi && e.Halves.Term == Confirmed && text(e.callID()) != own {
				return true
			}
		}
	}
	return false
}
