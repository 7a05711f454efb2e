package pn

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/pn/calls"
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/sipmsg"
	"bellwether/media/mediaserver"
)

// account sees each response before it leaves this PN.
func (p *PN) account(j *job, resp *sipmsg.Message) {
	_, method := resp.CSeq()
	if resp.Status()/100 == 2 && !j.r.Finished() && j.r.Message.ToTag() != "" && (method == "INVITE" || method == "UPDATE" || method == "BYE") {
		p.Calls.InCall(resp, j.r.From)
	}
	if method != "INVITE" {
		return
	}
	if j.r.From.Group != 0 || transport.IsPhone(j.r.From) { // a call from a trunk has no user
		j.caller = cmp.Or(j.caller, strings.Trim(strings.Join(slices.Collect(resp.Named(servedUser)), ""), "<>"))
	}
	if resp.RemoveNamed(servedUser); j.r.From.Group != 0 && j.caller != "" {
		resp.AddNamed(servedUser, "<"+j.caller+">")
	}
	p.recordMember(j, resp)
	p.endReplaced(j, resp)
	by, target := j.lastDiversion(resp)
	if !j.opensCall() || p.trackCaller(j) == nil {
		return
	}
	h := j.pending.Halves[calls.CallerSide]
	if h.Emergency = h.Emergency || emergency.Marked(resp); resp.Status() >= 200 && calls.TrunkOf(resp) != "" {
		h.Trunks = append(h.Trunks, calls.TrunkOf(resp))
	}
	if resp.Status() >= 200 && !cdr.Repeated(resp.Status()) {
		now := time.Now()
		call := h.Proxied(j.r.Message, resp, p.self, now)
		call.ID, call.Leg, call.Callee = cmp.Or(j.recordID, call.ID), j.leg, cdr.Clip(p.callee(j.r.Message, resp))
		call.AfterRinging = h.State == calls.Ringing && answeredByMediaServer(resp)
		r := h.RecordOf(call, resp, now)
		dialog := calls.DialogID(r.CallID, resp.FromTag(), resp.ToTag())
		if by != "" {
			p.recordDiversion(dialog, &r, resp, by, target)
			if calls.TrunkOf(resp) != "" || r.Callee == p.Directory.Identity(target) && !resp.WithholdsIdentity() {
				h.Answerer = p.Directory.Identity(target)
			}
		}
		h.Callee, h.AnsweredBy = r.Callee, r.AnsweredBy
		p.Calls.Record(dialog, r)
	}
	p.Calls.Advance(h, resp)
}

// callee returns the identity that has answered an INVITE.
func (p *PN) callee(invite, resp *sipmsg.Message) string {
	if calls.TrunkOf(resp) == "" && fromMediaServer(resp) {
		return "sip:media@" + p.cfg.Home.Domain
	}
	return p.Directory.Identity(invite.RequestURI())
}

func fromMediaServer(resp *sipmsg.Message) bool {
	u, _ := sipmsg.ParseURI(resp.URIIn(sipmsg.Contact))
	return u.Host == mediaserver.Host
}

func answeredByMediaServer(resp *sipmsg.Message) bool {
	return resp.Status()/100 == 2 && (cdr.AnsweredBy(resp) != "" || fromMediaServer(resp))
}

// servedUser names the authenticated caller in the responses to an INVITE, from the
// caller's owner to the caller's PN. So a stranger causes no call record.
const servedUser = "P-Served-User"
