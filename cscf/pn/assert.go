package pn

import (
	"bytes"

	"bellwether/cscf/pn/calls"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
)

// An IBCF has to know who transfers a call, since that user's class applies.

// assertCaller names the user whom this PN has authenticated. Only the services learn of one who withholds the identity.
func (p *PN) assertCaller(j *job, m *sipmsg.Message) {
	switch from, _ := m.From(); {
	case j.caller == "":
	case !directory.Anonymous(from.URI) && !m.WithholdsIdentity():
		m.Add(sipmsg.PAssertedIdentity, "<"+j.caller+">")
	default:
		leg := private.LegOf(m)
		leg.Withheld = dialplan.UserOf(j.caller)
		private.SetLeg(m, leg)
	}
	reach.ShowCaller(p.Directory.State(), p.cfg.Home.Domain, j.caller, m)
}

// assertCallee names the user whose phone answers a call from a trunk.
func (p *PN) assertCallee(j *job, t *transaction.Target, resp *sipmsg.Message) {
	if resp.Status()/100 != 2 || t.Message == nil || calls.TrunkOf(j.r.Message) == "" {
		return
	}
	if user := p.Directory.Identity(t.Message.URIIn(sipmsg.PCalledPartyID)); user != "" {
		resp.Set(sipmsg.PAssertedIdentity, reach.Answerer(p.Directory.State(), user, resp))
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
