package pn

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/report/charging"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/service/remotecontrol"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
)

// user is the transaction.User.
type user struct{ *PN }

func (u user) Request(r *transaction.Request) {
	corrected := false
	if r.From.Group == 0 {
		corrected = u.correctFrom(r.Message, r.From)
	}
	m := r.Message.Clone()
	if r.From.Group == 0 {
		if status, edit := u.refusal(m); status != 0 {
			r.ReplyStateless(status, "", edit)
			return
		}
		if transport.IsPhone(r.From) && remotecontrol.IsCommand(m) || !u.admit(m, r.From.Flow) {
			r.ReplyStateless(403, "", nil)
			return
		}
	}
	if corrected {
		home.RecordFrom(m)
	}
	now := time.Now()
	j := &job{r: r, start: now}
	u.beginLeg(j, m)
	if !u.mediaFrom(j, m, r.From) {
		return
	}
	if m.ToTag() != "" && u.sealer.FollowsDialog(m) {
		u.Calls.InCall(m, r.From)
		if m.Method() == "REFER" {
			author, _ := u.transferor(j, m)
			charging.CompleteRefer(m, author, u.Calls.TransferorsDialog)
		}
		if m.Method() == "REFER" && r.From.Group == 0 {
			u.admitRefer(j, m, func() { u.route(j, m) })
			return
		}
	}
	if !u.callIn(j, m) && !u.fromCluster(j, m) {
		u.route(j, m)
	}
}

func (u user) Ack(_ *transaction.Layer, m *sipmsg.Message, from transaction.Peer) {
	if from.Group == 0 {
		home.CorrectFromByRoute(m)
	}
	if m.ToTag() != "" && (from.Group != 0 || u.admit(m, from.Flow)) && u.mediaFrom(&job{}, m, from) {
		u.route(&job{}, m)
	}
}

func (user) Stray(*transaction.Layer, *sipmsg.Message, transaction.Peer) {}

// refusal returns the status with which this PN answers a phone's request itself, or 0.
func (p *PN) refusal(m *sipmsg.Message) (status int, edit func(*sipmsg.Message)) {
	target, _ := sipmsg.ParseURI(m.RequestURI())
	interval, _ := ua.SessionExpires(m)
	switch required := slices.Collect(m.Elements(sipmsg.ProxyRequire)); {
	case len(required) > 0:
		return 420, func(resp *sipmsg.Message) { resp.Add(sipmsg.Unsupported, strings.Join(required, ", ")) }
	case interval > 0 && interval < ua.MinInterval && ua.Supports(m, "timer"): // RFC 4028 §8.1
		return 422, func(resp *sipmsg.Message) { resp.AddNamed("Min-SE", strconv.Itoa(int(ua.MinInterval/time.Second))) }
	case m.ToTag() != "":
	case reach.MisusesJoin(m):
		return 403, nil
	case m.Method() == "INVITE" && p.Calls.Leaving():
		return 503, nil
	case m.Method() == "OPTIONS" && target.User == "":
		return 200, nil
	case m.Method() == "PUBLISH" && notifier.EventOf(m) == "":
		return 489, nil
	}
	return 0, nil
}

// admit replaces what a phone may not claim, and gives the request its first Route in the
// ring. It reports false for a request that may not enter.
func (p *PN) admit(m *sipmsg.Message, f sipmsg.Flow) bool {
	var entries []string
	scope := flowtoken.ScopeOf(m)
	for entry := range m.Elements(sipmsg.Route) {
		if _, ok := p.sealer.Presented(scope, entry); ok {
			entries = append(entries, entry)
		}
	}
	tokens, secure := bothTokens(entries), m.Secure()
	keepClusterRoute(m, tokens)
	m.Remove(sipmsg.Route)
	m.Remove(sipmsg.Path)
	p.sdpFrom(m, f)
	switch {
	case m.ToTag() != "" && len(tokens) == 2 && (tokens[0] != tokens[1] || transport.IsMedia(f)): // the sender's own, and the other party's: only the IBCF can be both
		p.setStage(m, inDialog)
		m.Add(sipmsg.Route, tokens[1])
		if hubs := p.sealer.HubsIn(scope, entries); hubs != nil {
			hubPath{toHub, 0, hubs}.set(m)
		}
		if m.Method() == "NOTIFY" { // which may form the dialog (RFC 6665 §4.3)
			m.Set(sipmsg.RecordRoute, p.recordRoute(scope, p.tokenOf(m, f), secure))
		}
	case secure && !f.Transport.Secure():
		return false
	case m.Method() == "REGISTER":
		m.Add(sipmsg.Path, p.entry(flowtoken.PathScope, p.tokenOf(m, f), false))
		p.setStage(m, registrar)
	case m.Method() == "ACK": // which cannot be challenged
		p.setStage(m, inDialog)
	default:
		t := p.tokenOf(m, f)
		t.Direct = false // only a Path needs it
		m.Push(sipmsg.RecordRoute, p.recordRoute(scope, t, secure))
		p.setStage(m, originating)
	}
	return true
}

// deliver returns the next hop towards a flow, and makes m what that is to get. The
// result is false if the flow is gone.
func (p *PN) deliver(m *sipmsg.Message, t flowtoken.Token) (transaction.Peer, bool) {
	if t.PN != p.self && !p.Peers.Ring.IsDown(t.PN) {
		m.Set(sipmsg.Route, p.entry(flowtoken.ScopeOf(m), t, false))
		return p.hops.of(t.PN), true
	}
	// A phone without a NAT takes the datagrams of another PN, and some NATs let them in.
	flow := sipmsg.Flow{Transport: t.Transport, Remote: t.Remote, Conn: t.Conn}
	switch inner := !t.Remote.IsValid(); {
	case inner && t.PN != p.self && m.ToTag() != "", !inner && !p.sockets.Has(flow): // this PN's own agents do not know that dialog
		return transaction.Peer{}, false
	case inner:
		flow = transport.Inner(t.Conn)
	}
	if hub, ok := p.detour(m, t); ok {
		return hub, true
	}
	hubs := passedHubs(m)
	// A phone that challenges its caller must not get an answer that the ring would take.
	for _, h := range []sipmsg.Header{sipmsg.Route, sipmsg.Authorization, sipmsg.ProxyAuthorization} {
		m.Remove(h)
	}
	if m.ToTag() != "" && m.Method() != "NOTIFY" {
		m.Remove(sipmsg.RecordRoute) // the dialog has its route set
	} else {
		t.PN = p.self
		m.Push(sipmsg.RecordRoute, p.sealer.WithHubs(flowtoken.ScopeOf(m), p.recordRoute(flowtoken.ScopeOf(m), t, m.Secure()), hubs))
	}
	return transaction.Peer{Flow: flow}, true
}
