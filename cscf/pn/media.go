package pn

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/alg"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/transaction"
)

// Every PN has a media server for voicemail and attendants, whose store is the ring. A
// request goes to the server of its sender's PN, which the sender is known to reach.
//
// As at a P-CSCF, what passes between a PN and one of its phones passes the ALG.

// crossing is an edge of the ALG, and the side from which a request has crossed it.
type crossing struct {
	alg.Edge
	from alg.Direction
}

// jobMedia is what a job has to do with the ALG.
type jobMedia struct {
	sender  *alg.Edge  // the phone that has sent the request
	transit *crossing  // see transit.go
	invited []crossing // by an initial INVITE
	offer   alg.Offer  // of that INVITE, for the phones of this PN
}

func isInitial(m *sipmsg.Message) bool { return m.Method() == "INVITE" && m.ToTag() == "" }

func isEmergency(m *sipmsg.Message) bool {
	return emergency.Marked(m) || sipmsg.Emergency(m.RequestURI())
}

// edgeID is that of a phone's sessions, from the flow over which they began.
func edgeID(parts ...any) uint64 {
	h := fnv.New64a()
	_, _ = fmt.Fprintln(h, parts...) // a hash takes everything
	return h.Sum64() | 1
}

// dialogEdge returns the edge of a phone within a dialog, in which it may have changed its flow.
func (p *PN) dialogEdge(m *sipmsg.Message, from alg.Direction, f sipmsg.Flow) alg.Edge {
	return alg.Edge{ID: cmp.Or(p.alg.EdgeOf(m, from, false), edgeID(f)), Flow: f}
}

// namesOther reports whether a phone's URI has an address other than its source.
func namesOther(uri string, f sipmsg.Flow) bool {
	u, _ := sipmsg.ParseURI(uri)
	at, ok := u.HostPort()
	return ok && at.Addr().Unmap() != f.Remote.Addr()
}

// sdpFrom notes, for a relay or the media server, from where a request enters the ring.
func (p *PN) sdpFrom(m *sipmsg.Message, f sipmsg.Flow) {
	if !transport.IsMedia(f) {
		sdp.SetSource(m, f.Remote.Addr())
		p.sockets.LAN.NoteRequest(m, f.Remote.Addr())
		if via, _ := m.TopVia(); m.Method() == "REGISTER" && via.BehindNAT(f.Remote.Addr()) {
			p.alg.NoteNAT(f.Remote)
		}
	}
}

// mediaFrom passes an admitted request of a phone's dialog. It reports false if it has refused that.
func (p *PN) mediaFrom(j *job, m *sipmsg.Message, from transaction.Peer) bool {
	if !transport.IsPhone(from) || m.ToTag() == "" || !p.sealer.FollowsDialog(m) {
		return true
	}
	e := p.dialogEdge(m, alg.FromAccess, from.Flow)
	e.Music = j.r != nil && alg.MusicAllowed(j.r.Message)
	j.media.sender = &e
	status := p.alg.Pass(p.layer, m, alg.FromAccess, e)
	p.refuseMedia(j, status)
	return status == 0
}

// mediaTargets passes the requests that are to leave, and returns those that the ALG lets go. If
// there is none, it has refused the request.
func (p *PN) mediaTargets(j *job, groups [][]transaction.Target) [][]transaction.Target {
	var refusal int
	for i := range groups {
		groups[i] = slices.DeleteFunc(groups[i], func(t transaction.Target) bool {
			status := p.mediaTarget(j, t)
			refusal = cmp.Or(status, refusal)
			return status != 0
		})
	}
	if groups = slices.DeleteFunc(groups, func(g []transaction.Target) bool { return len(g) == 0 }); len(groups) == 0 {
		p.refuseMedia(j, cmp.Or(refusal, 480))
	}
	return groups
}

// mediaTarget passes one request that is to leave. The result is 0, or the status of a refusal.
func (p *PN) mediaTarget(j *job, t transaction.Target) (refusal int) {
	m := t.Message
	if isInitial(m) && j.r != nil && transport.IsPhone(j.r.From) {
		refusal = p.mediaOfCaller(j, m)
	}
	if refusal != 0 || !transport.IsPhone(t.To) {
		return refusal
	}
	defer private.Strip(m, private.Nothing)
	if m.Method() == "REFER" {
		p.Calls.Referrals.Note(transferee(t.To.Flow), m, time.Now())
	}
	f := t.To.Flow
	token, _ := t.Any.(flowtoken.Token)
	if j.r == nil || !isInitial(m) {
		e := p.dialogEdge(m, alg.FromCore, f)
		if token.PN != p.self { // no music: the end of the hold passes the phone's own PN, once that is back
			e.Policy = state.RelayNever
		}
		return p.alg.Pass(p.layer, m, alg.FromCore, e)
	}
	// A token has no room to say that a phone at a public address has no NAT.
	nat := namesOther(m.RequestURI(), f) || !state.IsPrivate(f.Remote.Addr()) || f.Transport == sipmsg.UDP && !token.Direct || p.alg.IsNAT(f.Remote)
	e := alg.Edge{ID: edgeID(f), Flow: f, User: f.Remote.String(), NAT: nat, Emergency: isEmergency(m)}
	if token.PN != p.self { // its own PN is down, so it is not known who else reaches it
		p.sockets.LAN.Note(f.Remote.Addr(), p.cfg.Public)
		e.Policy = state.RelayAlways
	}
	j.media.offer = alg.OfferOf(m)
	return p.invite(j, m, crossing{e, alg.FromCore})
}

// withMoreCodecs returns transaction.Forward.Again for the targets that mediaTargets has passed.
func (p *PN) withMoreCodecs(j *job) func(*transaction.Target, *sipmsg.Message) *sipmsg.Message {
	if j.media.invited == nil {
		return nil
	}
	return func(t *transaction.Target, refusal *sipmsg.Message) *sipmsg.Message {
		for _, c := range j.media.invited {
			if transport.IsPhone(t.To) && c.from == alg.FromCore && c.Flow == t.To.Flow {
				return p.alg.Retry(j.r, t.Message, refusal, j.media.offer, c.Edge)
			}
		}
		return nil
	}
}

// mediaOfCaller passes the initial INVITE of a phone. Those that another PN has yet to authenticate
// share one user's quota of ports.
func (p *PN) mediaOfCaller(j *job, m *sipmsg.Message) (refusal int) {
	if _, answers := p.auth.credentials(j.r.Message, sipmsg.ProxyAuthorization); !answers && j.caller == "" {
		return 0 // it will be challenged
	}
	f := j.r.From.Flow
	contact, _ := sipmsg.ParseNameAddr(m.Top(sipmsg.Contact))
	j.media.sender = &alg.Edge{
		ID: edgeID(f), Flow: f, User: j.caller, NAT: namesOther(contact.URI, f) || p.alg.IsNAT(f.Remote),
		Emergency: j.emergency || j.caller != "" && isEmergency(m), Unauthenticated: j.caller == "",
	}
	return p.invite(j, m, crossing{*j.media.sender, alg.FromAccess})
}

// invite passes an initial INVITE, and sees to it that a session ends unless its edge answers.
func (p *PN) invite(j *job, m *sipmsg.Message, c crossing) (refusal int) {
	if j.media.invited == nil {
		j.r.OnFinal(func(a transaction.Answer) {
			for _, c := range j.media.invited {
				p.alg.Abandon(a.Request, c.from, c.Edge)
			}
		})
	}
	j.media.invited = append(j.media.invited, c)
	return p.alg.Pass(p.layer, m, c.from, c.Edge)
}

// refuseMedia answers with a status of the ALG, unless that is 0.
func (p *PN) refuseMedia(j *job, status int) {
	switch {
	case status == 0 || j.r == nil:
	case status == 503:
		p.cfg.Log.Warn("refuse a call, for which the media relay has no free port", "call", cdr.Clip(j.r.Message.CallID()))
		if j.r.From.Group != 0 {
			status = 500
		}
		j.r.Reply(status, alg.ReasonNoPort, func(resp *sipmsg.Message) { p.account(j, resp) })
	default:
		p.refuse(j, status)
	}
}

// mediaOfResponse passes a response as it comes from a target, which may be nil.
func (p *PN) mediaOfResponse(j *job, t *transaction.Target, resp *sipmsg.Message) {
	if t == nil || !transport.IsPhone(t.To) {
		return
	}
	e := alg.Edge{ID: edgeID(t.To.Flow), Flow: t.To.Flow}
	if j.media.invited == nil {
		e = p.dialogEdge(resp, alg.FromAccess, e.Flow)
	}
	p.alg.Pass(p.layer, resp, alg.FromAccess, e)
}

// mediaUpstream passes a response that leaves.
func (p *PN) mediaUpstream(j *job, resp *sipmsg.Message) {
	if c := j.media.transit; c != nil {
		p.alg.Pass(p.layer, resp, 1-c.from, c.Edge)
	}
	if e := j.media.sender; e != nil {
		p.alg.Pass(p.layer, resp, alg.FromCore, *e)
	}
	if j.r.Message.Method() == "BYE" && resp.Status()/100 == 2 { // it may have come by another PN than the INVITE went
		p.alg.MissedBye(j.r.Message)
	}
	if transport.IsPhone(j.r.From) {
		private.Strip(resp, private.Nothing)
	}
}
