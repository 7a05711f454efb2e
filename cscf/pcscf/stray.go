package pcscf

import "bellwether/cscf/sipmsg"

// callerFlow finds the flow for a response of the core that has no transaction
// here; via is the phone's. A connection may have been replaced since the request,
// so the binding in Record-Route counts before the address in Via.
func (c *CSCF) callerFlow(m *sipmsg.Message, via sipmsg.Via) (sipmsg.Flow, bool) {
	var caller *binding
	for route := range m.Elements(sipmsg.RecordRoute) { // the caller's entry is the last of ours
		a, _ := sipmsg.ParseNameAddr(route)
		if own, ok := c.mine(a.URI); ok {
			caller = c.table.binding(own.Binding)
		}
	}
	if caller != nil && caller.Flow.Protected() {
		return caller.Flow, true
	}
	transport, _ := sipmsg.ParseTransport(via.Transport)
	if caller == nil || !transport.Reliable() || caller.Flow.Transport != transport {
		return c.table.behind(via)
	}
	c.askSuccessor(caller, nil) // for the next retransmission of a 2xx
	return caller.Flow, true
}
