package pn

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"bellwether/cscf/service"
	"bellwether/cscf/service/pickup"
	"bellwether/cscf/service/release"
	"bellwether/cscf/service/replace"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/ha/chord"
)

// The PN at which an INVITE with Replaces is authenticated asks all for the dialog. Each half of that
// has the flow of the party that stays, to which the INVITE then goes.

const (
	replaceService = "replace"
	cancelPoll     = 10 * time.Millisecond
)

// name is what a flow is known by in a replace.Order.
func (t flowToken) name() string {
	if t.isCluster() {
		return replace.Gateway
	}
	return fmt.Sprint(t.PN, " ", t.Transport, " ", t.Remote, " ", t.Conn)
}

func (t flowToken) kind() replace.Kind {
	switch {
	case t.Remote.IsValid():
		return replace.Phone
	case t.Conn == trunksConn:
		return replace.Trunk
	case t.Conn == clusterConn:
		return replace.Beyond
	}
	return replace.Media
}

// replaces serves an initial INVITE with Replaces, and reports whether m is one. user is the served
// user, if any. byURI routes one whose dialog the ring cannot know.
func (p *PN) replaces(j *job, m *sipmsg.Message, user string, byURI func()) bool {
	if j.r == nil || !isInitial(m) || !service.ReplacesDialog(m) {
		return false
	}
	var sender replace.Names
	if flow := readToken(top(m, sipmsg.RecordRoute)); flow.Remote.IsValid() || flow.isCluster() {
		sender = replace.Names{flow.name(), j.caller}
	}
	p.order(j, replace.OfInvite(m, sender), func(f replace.Finding) {
		gateways := p.gateways(m)
		switch {
		case f.Verdict == replace.Unchecked, f.Verdict == replace.Unknown && cameFromCluster(m):
			byURI()
		case f.Verdict == replace.Unknown && len(gateways) > 0:
			p.toReplaced(j, m, user, replace.Finding{Kind: replace.Beyond}, gateways[0])
		case f.Verdict == replace.Unknown, f.Kind == replace.Beyond && cameFromCluster(m):
			p.refuse(j, 481)
		case f.Verdict == replace.Pickup && j.caller != "":
			p.servePickup(j, m, pickup.OfReplaces(p.state(), p.cfg.Home.Domain, j.caller, f.Identity, m))
		case f.Verdict != replace.Allowed:
			p.refuse(j, 403)
		default:
			flow, _ := decodeToken(f.Flow)
			p.toReplaced(j, m, user, f, flow)
		}
	})
	return true
}

// toReplaced sends an INVITE to the party that stays.
func (p *PN) toReplaced(j *job, m *sipmsg.Message, user string, f replace.Finding, flow flowToken) {
	p.assertCaller(j, m)
	m.Remove(sipmsg.PServedUser)
	j.replacesAtPhone = f.Kind == replace.Phone
	switch identity := p.identity(f.Identity); {
	case f.Kind == replace.Trunk && user != "":
		m.Set(sipmsg.PServedUser, "<"+user+">")
	case f.Kind == replace.Beyond:
		m.SetRequestURI(cmp.Or(identity, p.inDomain(m.RequestURI())))
	case f.Kind != replace.Phone:
	case p.ring.IsDown(flow.PN) && identity != "": // the phone may have moved to another one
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
			flow = p.latestFlow(m, p.knownAccount(identity), flow)
		}
	}
	p.spiral(m, flow)
	p.route(j, m)
}

// endReplaced takes a response, and sees to the end of the dialog that a phone has replaced.
func (p *PN) endReplaced(j *job, resp *sipmsg.Message) {
	if j.replacesAtPhone && resp.Status()/100 == 2 && !j.r.Finished() {
		o := replace.Answered(j.r.Message)
		p.after(replace.ByeTimeout, func() { go p.askReplace(o) })
	}
}

// nameCallee gives an INVITE with Replaces the user of the phone that it is for. Only that phone's PN
// knows an anonymous caller.
func (p *PN) nameCallee(m *sipmsg.Message) {
	if !isInitial(m) || !service.ReplacesDialog(m) {
		return
	}
	d := replace.OfInvite(m, nil).Dialog
	if h := p.ownHalf(d.CallID, d.ToTag, d.FromTag); h != nil && h.User != "" {
		m.Set(sipmsg.PCalledPartyID, "<"+h.User+">")
	}
}

// order calls then on this PN's goroutine, unless the request has ended. It asks the other PNs only
// if this one cannot decide.
func (p *PN) order(j *job, o replace.Order, then func(replace.Finding)) {
	found, _ := p.findReplaced(o)
	if found.Verdict.Final() && !o.Cancel {
		then(found)
		return
	}
	go func() {
		found := p.askReplace(o)
		p.post(func() {
			if !j.r.Finished() {
				then(found)
			}
		})
	}()
}

func (p *PN) askReplace(o replace.Order) (found replace.Finding) {
	ctx, decided := context.WithCancel(p.ctx)
	defer decided()
	silent := askAll(ctx, p, replaceService, o, func(_ chord.Peer, f replace.Finding) {
		if found = found.Or(f); found.Verdict.Final() {
			decided()
		}
	})
	if !found.Verdict.Final() && p.anyLacksReplace(silent) {
		return replace.Finding{Verdict: replace.Unchecked}
	}
	return found
}

// answerReplace returns when a call that the order cancels has ended.
func (p *PN) answerReplace(o replace.Order) (replace.Finding, error) {
	p.sipMu.Lock()
	defer p.sipMu.Unlock()
	f, h := p.findReplaced(o)
	if !o.Ends(f.Verdict) {
		return f, nil
	}
	invite := h.invite
	if p.release(h, release.Transferred); invite == nil {
		return f, nil
	}
	for end := time.Now().Add(replace.CancelTimeout); !invite.Finished() && time.Now().Before(end); {
		p.sipMu.Unlock()
		time.Sleep(cancelPoll)
		p.sipMu.Lock()
	}
	if h.invite == nil && p.halves.answered[h.key] == h { // the answer has crossed the CANCEL
		p.release(h, release.Transferred)
	}
	return f, nil
}

// findReplaced returns what the halves here say of an order, and notes a referral. sipMu is held.
func (p *PN) findReplaced(o replace.Order) (found replace.Finding, by *half) {
	id, now := o.Dialog, time.Now()
	for replaced, dialog := range [...]string{
		callerSide: dialogID(id.CallID, id.FromTag, id.ToTag), calleeSide: dialogID(id.CallID, id.ToTag, id.FromTag),
	} {
		halves := p.halvesOf(dialog)
		if side(replaced) == calleeSide { // the half of the party that is replaced knows best what it may see
			slices.Reverse(halves)
		}
		for _, h := range halves {
			if found = found.Or(h.judge(o, side(replaced), now)); found.Verdict != replace.Allowed {
				continue
			}
			if o.Refer {
				h.Referral = o.Referral(h.Referral, now)
				p.storeHalf(h)
			}
			return found, h
		}
	}
	for _, j := range p.halves.pending {
		for _, h := range j.halves {
			if h == nil || h.invite == nil || h.CallID != clip(id.CallID) || j.r.Finished() {
				continue
			}
			if found = found.Or(h.judgeEarly(o, now)); found.Verdict.Final() {
				return found, h
			}
		}
	}
	return found, nil
}

// judge returns what a confirmed half says of an order that replaces one side.
func (h *half) judge(o replace.Order, replaced side, now time.Time) replace.Finding {
	d := h.Dialogs[replaced]
	if len(d.Routes) < 2 { // it was too large to keep
		return replace.Finding{Verdict: replace.Forbidden}
	}
	stays := readToken(d.Routes[1])
	names := [2]replace.Names{}
	names[replaced], names[replaced.other()] = replace.Names{readToken(d.Routes[0]).name()}, replace.Names{stays.name()}
	names[h.Side] = append(names[h.Side], h.User)
	f := replace.Finding{Verdict: o.Decide(replace.Dialog{Replaced: names[replaced], Peer: names[replaced.other()], Referral: h.Referral}, now)}
	if f.Verdict == replace.Allowed {
		f.Identity, f.Kind, f.Flow, f.Contact = d.RemoteURI(), stays.kind(), stays.append(nil), d.Target
		switch h.Side {
		case replaced:
			f.Identity = h.farParty()
		case calleeSide: // To may name a group
			f.Identity = cmp.Or(h.User, f.Identity)
		}
	}
	return f
}

// farParty returns the identity at the other end, as far as the party of the half may know it.
func (h *half) farParty() string {
	if h.Side == calleeSide {
		return h.From
	}
	return cmp.Or(h.Answerer, h.To)
}

// judgeEarly is judge for a half whose INVITE has no final response. The caller's tag names it.
func (h *half) judgeEarly(o replace.Order, now time.Time) replace.Finding {
	d, tag := replace.Dialog{Early: true, Dialled: h.Side == callerSide, Replaced: replace.Names{h.User}}, o.Dialog.ToTag
	f := replace.Finding{Identity: strings.TrimPrefix(h.User, "sip:")}
	if d.Dialled {
		tag, f.Identity = o.Dialog.FromTag, h.To
	}
	if tag == h.invite.Message.FromTag() {
		f.Verdict = o.Decide(d, now)
	}
	if !f.Verdict.Final() {
		f.Identity = ""
	}
	return f
}
