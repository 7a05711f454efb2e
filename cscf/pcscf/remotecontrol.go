package pcscf

import (
	"strings"

	"bellwether/cscf/hss"
	"bellwether/cscf/service/remotecontrol"
	"bellwether/cscf/sipmsg"
)

// webCallProxy begins the identity of the cluster's own web-call proxies. Their headers are the operator's.
const webCallProxy = "sip:webcall-proxy@"

// stripRemoteControl keeps the phone of a binding from having another one answer by itself.
func stripRemoteControl(b *binding, m *sipmsg.Message) {
	if !strings.HasPrefix(b.AOR, webCallProxy) {
		remotecontrol.Strip(m)
	}
}

// commandsPhone reports whether a phone's request would operate another phone. An application
// server may get such a request, as a conference gets a REFER (TS 24.147 §5.3.1.5.3).
func (c *CSCF) commandsPhone(m *sipmsg.Message) bool {
	if !remotecontrol.IsCommand(m) {
		return false
	}
	if m.ToTag() != "" { // it follows its route set, whatever its Request-URI
		return true
	}
	st := c.core.State()
	identity, _ := c.home.Identity(st, m.RequestURI())
	_, subscriber := st.PrivateIdentity(identity)
	return subscriber || !hss.IsPSI(st, identity)
}
