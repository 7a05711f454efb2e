package pn

import (
	"bytes"

	"bellwether/cscf/service"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// An IBCF has to know who transfers a call, since that user's class applies.

// assertCaller names the user whom this PN has authenticated, unless that one withholds the identity.
func (p *PN) assertCaller(j *job, m *sipmsg.Message) {
	if from, _ := m.From(); j.caller != "" && !anonymous(from.URI) && !m.WithholdsIdentity() {
		m.Add(sipmsg.PAssertedIdentity, "<"+j.caller+">")
	}
}

// assertCallee names the user whose phone answers a call from a trunk.
func (p *PN) assertCallee(j *job, t *transaction.Target, resp *sipmsg.Message) {
	if resp.Status()/100 != 2 || t.Message == nil || trunkOf(j.r.Message) == "" {
		return
	}
	if user := p.identity(uriIn(t.Message, sipmsg.PCalledPartyID)); user != "" {
		resp.Set(sipmsg.PAssertedIdentity, "<"+user+">")
	}
}

// assertMediaServer names the media server in a REFER that it sends.
func (p *PN) assertMediaServer(raw []byte) []byte {
	if !bytes.HasPrefix(raw, []byte("REFER ")) {
		return raw
	}
	m, err := sipmsg.Parse(raw)
	if err != nil {
		return raw
	}
	m.Set(sipmsg.PAssertedIdentity, "<sip:"+service.AttendantUser+"@"+p.cfg.Home.Domain+">")
	return m.Bytes()
}
