package transaction

import (
	"bellwether/cscf/sipmsg"
)

// control writes into the Via of a request from the wire by how much its client
// is to send less, if it offers overload control by loss (RFC 7339 §4). All
// responses repeat the Via; of a late one the client knows by oc-seq that it is
// out of date. What else the client wrote there is removed.
func (l *Layer) control(m *sipmsg.Message, via sipmsg.Via) sipmsg.Via {
	switch without := via.WithoutOverload(); {
	case without == via:
		return via
	case l.cfg.Loss != nil && via.OffersLoss():
		via = via.WithLoss(l.cfg.Loss(), l.env.Now())
	default:
		via = without
	}
	m.ReplaceTop(sipmsg.ViaHeader, via.String())
	return via
}

// refuse answers a request without state that there is no room for. A client that
// offers overload control is told there how much less to send; any other one when
// to come again. Each repeat gets the same answer.
func (l *Layer) refuse(m *sipmsg.Message, via sipmsg.Via, from Peer) {
	l.answered(from, 503)
	tag := l.digest(forTag, m, via, 0)
	resp := m.Response(503, "", tag)
	if loss, told := via.Params.Value("oc"); !told || loss == "0" {
		resp.RetryLater()
	}
	l.env.Send(responsePeer(via, from), resp.Bytes())
}

// Refuse answers a request from the wire that came to no layer, since there is no
// room for it. What needs no answer, or is repeated until it has one, is forgotten.
// It may be called from any goroutine if env may.
func Refuse(cfg Config, env Env, m *sipmsg.Message, from Peer) {
	via, ok := m.TopVia()
	if method := m.Method(); !ok || !m.IsRequest() || method == "ACK" || method == "CANCEL" {
		return
	}
	l := &Layer{cfg: cfg, env: env}
	l.refuse(m, l.control(m, stamp(m, via, from)), from)
}
