package pn

import (
	"cmp"

	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/service"
	"bellwether/cscf/service/pickup"
	"bellwether/cscf/service/replace"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
)

// replaces serves an initial INVITE with Replaces, and reports whether m is one. user is the served
// user, if any. byURI routes one whose dialog the ring cannot know.
func (p *PN) replaces(j *job, m *sipmsg.Message, user string, byURI func()) bool {
	if j.r == nil || !isInitial(m) || !service.ReplacesDialog(m) {
		return false
	}
	var sender replace.Names
	if flow := flowtoken.Read(m.Top(sipmsg.RecordRoute)); flow.Remote.IsValid() || flow.IsCluster() {
		sender = replace.Names{flow.Name(), j.caller}
	}
	p.order(j, replace.OfInvite(m, sender), func(f replace.Finding) {
		gateways := p.gateways(m)
		switch {
		case f.Verdict == replace.Unknown && cameFromCluster(m):
			byURI()
		case f.Verdict == replace.Unknown && len(gateways) > 0:
			p.toReplaced(j, m, user, replace.Finding{Kind: replace.Beyond}, gateways[0])
		case f.Verdict == replace.Unknown, f.Kind == replace.Beyond && cameFromCluster(m):
			p.refuse(j, 481)
		case f.Verdict == replace.Pickup && j.caller != "":
			p.servePickup(j, m, pickup.OfReplaces(p.Directory.State(), p.cfg.Home.Domain, j.caller, f.Identity, m))
		case f.Verdict != replace.Allowed:
			p.refuse(j, 403)
		default:
			flow, _ := flowtoken.Decode(f.Flow)
			p.toReplaced(j, m, user, f, flow)
		}
	})
	return true
}

// toReplaced sends an INVITE to the party that stays.
func (p *PN) toReplaced(j *job, m *sipmsg.Message, user string, f replace.Finding, flow flowtoken.Token) {
	p.assertCaller(j, m)
	m.Remove(sipmsg.PServedUser)
	j.replacesAtPhone = f.Kind == replace.Phone
	switch identity := p.Directory.Identity(f.Identity); {
	case f.Kind == replace.Trunk && user != "":
		m.Set(sipmsg.PServedUser, "<"+user+">")
	case f.Kind == replace.Beyond:
		m.SetRequestURI(cmp.Or(identity, p.Directory.InDomain(m.RequestURI())))
	case f.Kind != replace.Phone:
	case p.Peers.Ring.IsDown(flow.PN) && identity != "": // the phone may have moved to another one
		m.SetRequestURI(identity)
		p.setStage(m, toPhones)
		p.route(j, m)
		return
	case m.Secure() && !flow.Transport.Secure():
		p.refuse(j, 480)
		return
	default:
		m.SetRequestURI(cmp.Or(f.Contact, m.RequestURI()))
		if identity != "" {
			m.Set(sipmsg.PCalledPartyID, "<"+identity+">")
			j.diversion = private.Diverted{By: identity, Target: identity}
			flow = p.latestFlow(m, p.Directory.KnownAccount(identity), flow)
		}
	}
	p.spiral(m, flow)
	p.route(j, m)
}

// endReplaced takes a response, and sees to the end of the dialog that a phone has replaced.
func (p *PN) endReplaced(j *job, resp *sipmsg.Message) {
	if j.replacesAtPhone && resp.Status()/100 == 2 && !j.r.Finished() {
		o := replace.Answered(j.r.Message)
		p.after(replace.ByeTimeout, func() { go p.Calls.AskReplace(o) })
	}
}

// nameCallee gives an INVITE with Replaces the user of the phone that it is for. Only that phone's PN
// knows an anonymous caller.
func (p *PN) nameCallee(m *sipmsg.Message) {
	if !isInitial(m) || !service.ReplacesDialog(m) {
		return
	}
	d := replace.OfInvite(m, nil).Dialog
	if h := p.Calls.OwnHalf(d.CallID, d.ToTag, d.FromTag); h != nil && h.User != "" {
		m.Set(sipmsg.PCalledPartyID, "<"+h.User+">")
	}
}

// order calls then on this PN's goroutine, unless the request has ended. It asks the other PNs only
// if this one cannot decide.
func (p *PN) order(j *job, o replace.Order, then func(replace.Finding)) {
	found, _ := p.Calls.FindReplaced(o)
	if found.Verdict.Final() && !o.Cancel {
		then(found)
		return
	}
	go func() {
		found := p.Calls.AskReplace(o)
		p.post(func() {
			if !j.r.Finished() {
				then(found)
			}
		})
	}()
}
