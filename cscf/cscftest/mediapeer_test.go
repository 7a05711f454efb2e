package cscftest_test

import (
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// mediaPeer serves a voicemail group by a Phone, so that a test sees what the S-CSCFs send
// to the media server, and chooses its responses.
type mediaPeer struct {
	group  uint32
	sealer *token.Sealer
	server *Phone
}

func (p mediaPeer) Request(r *transaction.Request) {
	m := r.Message.Clone()
	f := transaction.Forward{Groups: [][]transaction.Target{{{Message: m, To: p.route(m, r.From)}}}}
	if m.ToTag() == "" {
		m.Push(sipmsg.RecordRoute, "<sip:"+p.sealer.Seal(token.Token{Mode: token.Dialog, Group: p.group})+"@media.invalid;lr>")
		f.Response = answerAs(m)
	}
	r.Forward(f)
}

// answerAs edits responses as the media server does.
func answerAs(request *sipmsg.Message) func(*transaction.Request, *transaction.Target, *sipmsg.Message) transaction.Verdict {
	service, _ := sipmsg.ParseURI(request.RequestURI())
	identity, deposit := "<"+service.AOR()+">", service.Params.Has("cause")
	return func(r *transaction.Request, _ *transaction.Target, m *sipmsg.Message) transaction.Verdict {
		switch status := m.Status(); {
		case status < 300:
			m.Set(sipmsg.PAssertedIdentity, identity)
		case status >= 300 && status != 487 && deposit:
			r.Reply(503, "", nil)
			return transaction.Drop
		}
		return transaction.Pass
	}
}

func (p mediaPeer) Ack(l *transaction.Layer, m *sipmsg.Message, from transaction.Peer) {
	l.Relay(m, p.route(m, from))
}

func (mediaPeer) Stray(*transaction.Layer, *sipmsg.Message, transaction.Peer) {}

func (p mediaPeer) route(m *sipmsg.Message, from transaction.Peer) transaction.Peer {
	if m.Pop(sipmsg.Route); from.Group != 0 {
		return transaction.Peer{Flow: p.server.Flow}
	}
	top, _ := m.TopRoute()
	u, _ := sipmsg.ParseURI(top.URI)
	next, _ := p.sealer.Open(u.User)
	return transaction.Peer{Group: next.Group}
}
