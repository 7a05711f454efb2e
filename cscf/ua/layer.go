package ua

import (
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua/dialog"
)

// Layer is the Transport of one Session in the shard of a transaction layer.
type Layer struct {
	Layer *transaction.Layer
	// NextHop returns where a message goes, and may edit it. A request without a next hop gets 503.
	NextHop func(m *sipmsg.Message) (transaction.Peer, bool)

	cancel func() // of the last INVITE
}

// After implements Transport.
func (t *Layer) After(d time.Duration, fn func()) (stop func()) { return t.Layer.Env().After(d, fn) }

// Send implements Transport.
func (t *Layer) Send(m *sipmsg.Message, respond func(dialog.Response)) {
	if m.Method() == "CANCEL" {
		call(t.cancel)
		return
	}
	if m = m.Clone(); m.IsRequest() {
		m.Remove(sipmsg.ViaHeader) // the layer writes its own
	}
	deliver := func(response *sipmsg.Message, from transaction.Peer) {
		tell(respond, dialog.Response{Message: response, Source: from.Flow.Remote.Addr().Unmap()})
	}
	switch to, ok := t.NextHop(m); {
	case !ok:
		t.Layer.Env().Post(func() { deliver(m.Response(503, "", ""), transaction.Peer{}) })
	case !m.IsRequest():
		t.Layer.RelayResponse(m, to)
	case m.Method() == "ACK":
		t.Layer.Acknowledge(m, to)
	case m.Method() == "INVITE":
		t.cancel = t.Layer.Transact(m, to, deliver)
	default:
		t.Layer.Transact(m, to, deliver)
	}
}

// Received returns a request of a transaction layer as a Session takes it.
func Received(r *transaction.Request) dialog.Request {
	return dialog.Request{Message: r.Message, Source: r.From.Flow.Remote.Addr().Unmap(), Respond: r.Respond}
}
