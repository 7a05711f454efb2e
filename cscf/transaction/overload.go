package transaction

import (
	"bellwether/cscf/sipmsg"
)

// unoffer takes overload control out of the top Via of a message, which is via: it is a matter
// between two neighbours (RFC 7339 §5.6).
func unoffer(m *sipmsg.Message, via sipmsg.Via) {
	if without := via.WithoutOverload(); without != via {
		m.ReplaceTop(sipmsg.ViaHeader, without.String())
	}
}

// advised is a response as it goes to a peer whose request had that Via. If it offers
// overload control by loss, it is told by how much to send less now (RFC 7339 §5.2). What
// those further on have written there it would take for our word (§5.4, §11).
func (l *Layer) advised(resp *sipmsg.Message, asked sipmsg.Via, to Peer) *sipmsg.Message {
	if to.Group == 0 {
		if via, _ := resp.TopVia(); l.cfg.Loss != nil && asked.OffersLoss() {
			resp.ReplaceTop(sipmsg.ViaHeader, via.WithLoss(l.cfg.Loss(), l.env.Now()).String())
		} else {
			unoffer(resp, via)
		}
	}
	return resp
}

// refuse answers a request without state that there is no room for. A client that
// offers overload control is told there how much less to send; any other one when
// to come again. Each repeat gets the same answer.
func (l *Layer) refuse(m *sipmsg.Message, via sipmsg.Via, from Peer) {
	l.answered(Answer{Request: m, From: from, Status: 503, Origin: Overload})
	tag := l.digest(forTag, m, via, 0)
	resp := m.Response(503, "", tag)
	if l.cfg.Loss == nil || !via.OffersLoss() || l.cfg.Loss() == 0 {
		resp.RetryLater()
	}
	l.send(responsePeer(via, from), l.advised(resp, via, from).Bytes())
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
	l.refuse(m, stamp(m, via, from), from)
}
