package scscf

import (
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// Some phones ignore a closed connection until their next refresh. Where the cluster cannot
// connect to the phone, a short registration bounds that outage (RFC 3261 §10.3 step 7).

// natFlowTimer replaces flowTimer for such a phone.
const natFlowTimer = "30"

// natExpires returns the longest lifetime that a REGISTER is granted for that reason, or 0.
func (c *CSCF) natExpires(m *sipmsg.Message) time.Duration {
	if !needsOwnConnection(m) {
		return 0
	}
	return time.Duration(c.core.State().Number(state.NATExpiresSetting, state.DefaultNATExpires)) * time.Second
}

func (c *CSCF) limitForNAT(m *sipmsg.Message, list []wish) {
	if limit := c.natExpires(m); limit > 0 {
		for i := range list {
			list[i].Lifetime = min(list[i].Lifetime, max(limit, c.intervals().Min))
		}
	}
}

func (c *CSCF) flowTimerFor(m *sipmsg.Message) string {
	if c.natExpires(m) > 0 {
		return natFlowTimer
	}
	return flowTimer
}

// needsOwnConnection reports whether the phone of a REGISTER is reached only over a connection
// that it has opened: on TLS and WebSocket, and on TCP behind a NAT.
func needsOwnConnection(m *sipmsg.Message) bool {
	var last string
	for v := range m.Elements(sipmsg.ViaHeader) {
		last = v
	}
	if strings.HasPrefix(last, "SIP/2.0/UDP") {
		return false
	}
	via, _ := sipmsg.ParseVia(last)
	if transport, ok := sipmsg.ParseTransport(via.Transport); transport != sipmsg.TCP {
		return ok && transport.Reliable()
	}
	source, _ := transaction.ResponseAddr(via)
	return via.BehindNAT(source.Addr()) || slices.ContainsFunc(slices.Collect(m.Elements(sipmsg.Contact)), func(v string) bool {
		contact, _ := sipmsg.ParseNameAddr(v)
		u, _ := sipmsg.ParseURI(contact.URI)
		at, _ := u.HostPort()
		return at.Addr().Unmap() != source.Addr()
	})
}
