package pn

import (
	"strconv"

	"bellwether/cscf/service/remotecontrol"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
)

// fromSocket goes on with a message that was admitted.
func (p *PN) fromSocket(m *sipmsg.Message, raw []byte, f sipmsg.Flow, ofTrunk bool) {
	p.Reports.traceReceived(f, m, raw)
	// A datagram may lack the Content-Length that a stream needs (RFC 3261 §16.6 step 9).
	if _, ok := m.Value(sipmsg.ContentLength); !ok {
		m.Set(sipmsg.ContentLength, strconv.Itoa(len(m.Body())))
	}
	private.Strip(m, private.Nothing)
	if p.receiveFromTrunk(m, f, ofTrunk) {
		return
	}
	m.Remove(sipmsg.PAssertedIdentity) // no phone is trusted (RFC 3325 §5)
	m.RemoveNamed("Remote-Party-ID")
	remotecontrol.Strip(m)
	p.sipMu.Lock()
	defer p.sipMu.Unlock()
	p.layer.Receive(m, transaction.Peer{Flow: f})
}
