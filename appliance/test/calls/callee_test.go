//go:build integration || soak

package calls

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/sipmsg"
)

const acceptTag, refuseTag = "accepted", "refused"

func (p *phone) receiveSIP(raw []byte, from netip.AddrPort) {
	m, err := sipmsg.Parse(raw)
	if p.log = fmt.Appendf(p.log, "<-- %s\n", raw); err != nil {
		return // a keep-alive
	}
	if last := p.responses[transactionOf(m)]; last != nil {
		p.write(last, from)
		return
	}
	respond := func(response *sipmsg.Message) {
		p.responses[transactionOf(response)] = response.Bytes()
		p.write(response.Bytes(), from)
	}
	switch p.inbox = append(p.inbox, m); m.Method() {
	case "":
	case "ACK":
		if _, err := p.apply(m); err != nil && len(m.Body()) > 0 {
			p.t.Errorf("the ACK to %s: %v", p.user, err)
		}
	case "INVITE", "UPDATE":
		respond(p.answer(m))
	case "PRACK":
		if p.ringing == nil || header(m, "RAck") != "7 "+header(p.ringing, "CSeq") {
			respond(m.Response(481, "", ""))
			return
		}
		respond(m.Response(200, "", ""))
		respond(p.ringing)
	case "REFER":
		respond(p.complete(m.Response(202, "", ""), body{}))
	default:
		respond(m.Response(200, "", refuseTag))
	}
}

// answer returns the first response to an INVITE or UPDATE.
func (p *phone) answer(m *sipmsg.Message) *sipmsg.Message {
	first, options := m.ToTag() == "", header(m, "Supported")+header(m, "Require")
	switch {
	case p.away:
		return m.Response(180, "", refuseTag)
	case p.busy:
		return m.Response(486, "", refuseTag)
	case header(m, "Session-Expires") == "30":
		return p.complete(m.Response(422, "", ""), body{}, "Min-SE: 90")
	case first && p.reliable && !strings.Contains(options, "100rel"):
		return p.complete(m.Response(421, "", refuseTag), body{}, "Require: 100rel")
	}
	var description body
	if len(m.Body()) > 0 {
		direction, err := p.apply(m)
		if err != nil {
			return m.Response(488, "", refuseTag)
		}
		description = p.describe(direction)
	} else if m.Method() == "INVITE" {
		description = p.describe("sendrecv")
	}
	ok := m.Response(200, "", acceptTag)
	var routes []string
	if first {
		p.incoming = &dialog{callID: m.CallID(), from: header(ok, "To"), to: header(m, "From"), target: contactOf(m), routes: slices.Collect(m.Elements(sipmsg.RecordRoute))}
		for _, route := range p.incoming.routes {
			routes = append(routes, "Record-Route: "+route)
		}
	}
	if p.timer {
		p.acceptTimer(m, ok, strings.Contains(options, "timer"))
	}
	if first && p.reliable {
		p.ringing = p.complete(ok, body{}, routes...)
		return p.complete(m.Response(183, "", acceptTag), description, append(routes, "Require: 100rel", "RSeq: 7")...)
	}
	return p.complete(ok, description, routes...)
}

// acceptTimer completes a 2xx (RFC 4028 §9). A test outlasts only the first refresh of the shortest interval.
func (p *phone) acceptTimer(m, ok *sipmsg.Message, supported bool) {
	interval, refresher, _ := strings.Cut(cmp.Or(header(m, "Session-Expires"), "600"), ";refresher=")
	if supported {
		ok.Add(sipmsg.Require, "timer")
	} else {
		refresher = "uas"
	}
	if ok.Add(sipmsg.SessionExpires, interval+";refresher="+cmp.Or(refresher, "uac")); interval == "90" && refresher == "uas" {
		p.incoming.cseq++
		update := p.newRequest(p.incoming, "UPDATE", p.incoming.cseq, body{}, "Session-Expires: 90;refresher=uac")
		time.AfterFunc(45*time.Second, func() { p.send(update) })
	}
}

// answered waits for the ACK of an incoming call.
func (p *phone) answered() (d *dialog) {
	p.t.Helper()
	p.receives("ACK", "tag="+acceptTag)
	p.locked(func() { d = p.incoming })
	return d
}
