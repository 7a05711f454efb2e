package call

import (
	"bellwether/cscf/sipmsg"
	"bellwether/media/mediaserver/ivr"
)

// A PBX takes sequences such as *2, ## or a lone # for features, by which a caller transfers the
// call to any number. It does so once it has bridged the call, which it need not tell, and its menus
// and queues answer long before. So Answerer cannot decide which keys pass: a PBX gets only digits.

// mayPress reports whether a visitor's key may reach the SIP side.
func (c *Call) mayPress(key byte) bool {
	return '0' <= key && key <= '9' || c.AllKeys || c.atMediaServer()
}

// atMediaServer reports whether a menu, mailbox or room of a cluster or a ring has the call. Those
// pass a call on by REFER, so their keys reach nobody else.
func (c *Call) atMediaServer() bool {
	if c.Leg == nil || c.ringing() {
		return false
	}
	target, _ := sipmsg.ParseURI(c.Leg.session.State().Dialog.Target)
	return target.Host == ivr.Host
}
