package pcscf

import (
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// callerFlow finds the flow for a response of the core that has no transaction
// here; via is the phone's. A connection may have been replaced since the request,
// so the binding in Record-Route counts before the address in Via. One that was opened
// for a large request is forgotten, and its phone is reached where it has registered.
func (c *CSCF) callerFlow(m *sipmsg.Message, via sipmsg.Via) (sipmsg.Flow, bool) {
	caller := c.recordedCaller(m)
	if caller != nil && caller.Flow.Protected() {
		return caller.Flow, true
	}
	transport, _ := sipmsg.ParseTransport(via.Transport)
	if caller != nil && transport.Reliable() && caller.Flow.Transport == transport {
		c.askSuccessor(caller, nil) // for the next retransmission of a 2xx
		return caller.Flow, true
	}
	if flow, ok := c.table.behind(via); ok || transport != sipmsg.TCP {
		return flow, ok
	}
	if b := c.requester(m); b != nil {
		return b.Flow, true
	}
	return sipmsg.Flow{}, false
}

// recordedCaller returns the binding that the Record-Route of a response names as the caller's, or nil.
func (c *CSCF) recordedCaller(m *sipmsg.Message) (caller *binding) {
	for route := range m.Elements(sipmsg.RecordRoute) { // the caller's entry is the last of ours
		a, _ := sipmsg.ParseNameAddr(route)
		if own, ok := c.mine(a.URI); ok {
			caller = c.table.binding(own.Binding)
		}
	}
	return caller
}

// requester returns the binding of the phone that has sent a request, or that a response is for, if
// it is still at the host of the top Via; or nil. Inside a dialog only From names it.
func (c *CSCF) requester(m *sipmsg.Message) *binding {
	via, _ := m.TopVia()
	b := c.recordedCaller(m)
	if b == nil {
		b, _ = c.table.phone(c.sender(m), m, time.Now())
	}
	at, _ := transaction.ResponseAddr(via)
	if b == nil || !b.sameHost(sipmsg.Flow{Transport: b.Flow.Transport, Remote: at}) {
		return nil
	}
	return b
}

// replacesConnection reports whether a Via names a connection, and a flow is not that one.
func replacesConnection(flow sipmsg.Flow, via sipmsg.Via) bool {
	transport, _ := sipmsg.ParseTransport(via.Transport)
	at, _ := transaction.ResponseAddr(via)
	return transport.Reliable() && !flow.Protected() && flow.Remote != at
}
