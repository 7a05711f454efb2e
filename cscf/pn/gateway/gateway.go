// Package gateway passes calls between a cluster's CSCFs and the ring beside it. It is a
// record-routing proxy in the role of a pn worker, with one transaction layer of the worker
// process and one at the worker's PN.
//
// It keeps no dialogs and writes no call records: the caller's side does that.
//
// Invariants:
//   - A ring's call leaves by a trunk of the cluster only if dialplan.RingCallsSetting, or for an
//     emergency call dialplan.RingEmergencySetting, is on.
//   - Of what only the network may say, just the identity of a caller or a transferor crosses.
//
// Failure mode: while the worker or its PN does not run, a request gets 480.
package gateway

import (
	"slices"
	"sync/atomic"

	"bellwether/controller/state"
	"bellwether/cscf/pcscf"
	"bellwether/cscf/pn"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
)

// leg is the Binding of the gateway's Record-Route. It is none of an S-CSCF's own.
const leg = 3

// Gateway is that of one node. It is safe for concurrent use.
type Gateway struct {
	Home home.Network
	// Serving returns the Env of a group of the node that is served, or nil.
	Serving func() *role.Env

	ring atomic.Pointer[pn.Attachment]
}

// Attach has a PN take the ring's part; nil: none runs.
func (g *Gateway) Attach(p *pn.PN) {
	if p == nil {
		g.ring.Store(nil)
	} else {
		g.ring.Store(p.Attach(fromRing{g}))
	}
}

// side runs a function with the transaction layer of a call, which is nil if it is not served.
type side func(fn func(*transaction.Layer))

func cluster(env *role.Env, callID string) side {
	return func(fn func(*transaction.Layer)) {
		env.Do(callID, func(l *transaction.Layer, _ error) { fn(l) })
	}
}

// cross sends m, the copy of r, from the other side's layer. clean sees each response.
func cross(r *transaction.Request, m *sipmsg.Message, there side, to transaction.Peer, clean func(*sipmsg.Message)) {
	here, cancel := r.Layer().Env().Post, func() {} // cancel is used only there
	if hops, present := m.MaxForwards(); present && hops == 0 {
		r.Reply(483, "", nil)
		return
	}
	there(func(l *transaction.Layer) {
		if l == nil {
			here(func() { r.Reply(480, pn.ReasonNoGateway, nil) })
			return
		}
		cancel = l.Transact(m, to, func(resp *sipmsg.Message, _ transaction.Peer) {
			resp = resp.Clone()
			clean(resp)
			here(func() { pass(r, resp) })
		})
	})
	r.OnFinal(func(a transaction.Answer) {
		if a.Status >= 300 {
			there(func(l *transaction.Layer) {
				if l != nil {
					cancel()
				}
			})
		}
	})
}

// pass sends a response upstream, with the request's Vias: one that stands for a timeout has others.
func pass(r *transaction.Request, resp *sipmsg.Message) {
	if !r.Finished() {
		resp.Remove(sipmsg.ViaHeader)
		for _, via := range slices.Backward(slices.Collect(r.Message.Values(sipmsg.ViaHeader))) {
			resp.Push(sipmsg.ViaHeader, via)
		}
	}
	r.Respond(resp)
}

func acknowledge(m *sipmsg.Message, there side, to transaction.Peer) {
	there(func(l *transaction.Layer) {
		if l != nil {
			l.Relay(m, to)
		}
	})
}

func (g *Gateway) recordRoute(env *role.Env, m *sipmsg.Message) {
	if m.Method() != "INVITE" || m.ToTag() != "" {
		return
	}
	scheme := "sip:"
	if m.Secure() {
		scheme = "sips:"
	}
	m.Push(sipmsg.RecordRoute, "<"+scheme+env.Sealer.Seal(token.Token{Mode: token.Dialog, Group: env.Group.ID, Binding: leg})+"@"+g.Home.Domain+";lr>")
}

// keeping applies a function that removes headers, and puts some of them back.
func keeping(m *sipmsg.Message, clean func(*sipmsg.Message), names ...string) {
	before := m.Clone()
	clean(m)
	for _, name := range names {
		m.RemoveNamed(name)
		for v := range before.Named(name) {
			m.AddNamed(name, v)
		}
	}
}

// FromCluster is the transaction.User of a group.
type FromCluster struct {
	*Gateway
	Env *role.Env
}

// toRing returns the way of a request to the ring, and makes m what that is to get.
func (c FromCluster) toRing(m *sipmsg.Message, from transaction.Peer) *pn.Attachment {
	if from.Group == 0 {
		return nil
	}
	c.recordRoute(c.Env, m)
	phone, callback := emergency.CallbackOf(m)
	leg := private.LegOf(m)
	if m.Method() == "REFER" { // the PN checks its target
		keeping(m, pcscf.CleanTowardsPhone, "P-Served-User")
	} else {
		pcscf.CleanTowardsPhone(m)
	}
	private.SetLeg(m, leg)
	if callback {
		emergency.MarkCallback(m, phone)
	}
	return c.ring.Load()
}

// Request is that of transaction.User.
func (c FromCluster) Request(r *transaction.Request) {
	m := r.Message.Clone()
	ring, invite := c.toRing(m, r.From), r.Message.Clone()
	if ring == nil {
		r.Reply(480, pn.ReasonNoGateway, nil)
		return
	}
	cross(r, m, ring.Do, ring.Peer, func(resp *sipmsg.Message) {
		if pcscf.CleanFromPhone(resp); invite.Method() != "INVITE" || invite.ToTag() != "" || resp.Status() >= 300 {
			return
		}
		if callee := ring.Callee(invite, resp); callee != "" { // for the call record
			resp.Add(sipmsg.PAssertedIdentity, reach.Answerer(c.Env.State(), callee, resp))
		}
	})
}

// Ack is that of transaction.User.
func (c FromCluster) Ack(_ *transaction.Layer, m *sipmsg.Message, from transaction.Peer) {
	if ring := c.toRing(m, from); ring != nil {
		acknowledge(m, ring.Do, ring.Peer)
	}
}

// Stray is that of transaction.User.
func (FromCluster) Stray(*transaction.Layer, *sipmsg.Message, transaction.Peer) {}

// fromRing is the transaction.User at the PN.
type fromRing struct{ *Gateway }

func (g fromRing) Request(r *transaction.Request) {
	m, env := r.Message.Clone(), g.Serving()
	if env == nil {
		r.Reply(480, pn.ReasonNoGateway, nil)
		return
	}
	if m.Method() == "OPTIONS" && m.ToTag() == "" {
		r.Reply(g.judge(env.State(), m), "", nil)
		return
	}
	switch to, refusal := g.toCluster(env, m); refusal.Status {
	case 0:
		g.recordRoute(env, m)
		cross(r, m, cluster(env, m.CallID()), to, func(resp *sipmsg.Message) {
			trunk := private.TrunkOf(resp)
			pcscf.CleanTowardsPhone(resp)
			trunk.AddTo(resp) // for the call record
		})
	case 380:
		r.Reply(380, "", emergency.SetAlternative)
	default:
		r.Reply(refusal.Status, refusal.Reason, nil)
	}
}

// judge answers a PN that asks whether the user of From may name the target of Refer-To.
func (g fromRing) judge(st *state.State, m *sipmsg.Message) (status int) {
	author, _ := m.From()
	if (reach.Call{State: st, Domain: g.Home.Domain}).JudgeRefer(author.URI, m, "") == reach.Forbidden {
		return 403
	}
	return 200
}

func (g fromRing) Ack(_ *transaction.Layer, m *sipmsg.Message, _ transaction.Peer) {
	if env := g.Serving(); env != nil {
		if to, refusal := g.toCluster(env, m); refusal.Status == 0 {
			acknowledge(m, cluster(env, m.CallID()), to)
		}
	}
}

func (fromRing) Stray(*transaction.Layer, *sipmsg.Message, transaction.Peer) {}

// toCluster returns the next hop of a ring's request, and makes m what that is to get.
func (g fromRing) toCluster(env *role.Env, m *sipmsg.Message) (to transaction.Peer, refusal dialplan.Decision) {
	kind, route := state.SCSCF, private.ClusterRouteOf(m)
	defer private.SetLeg(m, private.LegOf(m))
	if m.ToTag() == "" {
		keeping(m, pcscf.CleanFromPhone, "P-Asserted-Identity", "P-Served-User")
		kind, refusal = g.decide(env, m)
	} else if pcscf.CleanFromPhone(m); !followRoute(env, m, route) {
		refusal.Status = 481
	}
	if refusal.Status != 0 {
		return to, refusal
	}
	to, err := env.Route(kind, m)
	if err != nil {
		refusal.Status, refusal.Reason = 480, pn.ReasonNoGateway
	}
	return to, refusal
}

// followRoute gives a request of a dialog the cluster's part of its route set, and reports whether
// that leads to an S-CSCF or the IBCF, which check the dialog.
func followRoute(env *role.Env, m *sipmsg.Message, entries []string) bool {
	for _, route := range entries {
		m.Add(sipmsg.Route, route)
	}
	m.Pop(sipmsg.Route) // the gateway's own
	next, _ := env.Sealer.Open(m.RouteUser())
	group, _ := env.State().Group(next.Group)
	return next.Mode == token.Dialog && (group.Kind == state.SCSCF || group.Kind == state.Voicemail) || next.Mode == token.Binding && next.Binding == token.Trunks
}

// decide chooses between the I-CSCFs and the IBCF. Only a call that names its authenticated
// caller may use the dial plan.
func (g fromRing) decide(env *role.Env, m *sipmsg.Message) (next state.Kind, refusal dialplan.Decision) {
	st := env.State()
	uri := g.Home.Target(st, m.RequestURI())
	served, _ := m.Value(sipmsg.PServedUser)
	caller, err := sipmsg.ParseNameAddr(served)
	d := dialplan.Decision{Local: uri}
	if err == nil && m.Method() == "INVITE" {
		d = dialplan.Outgoing(st, g.Home.Domain, caller.URI, uri, m.CallID())
	}
	target, _ := sipmsg.ParseURI(uri)
	trunks, _ := st.TrunkGroup()
	switch calls, sos := dialplan.RingUse(st); {
	case m.Method() == "INVITE" && service.ReplacesDialog(m): // an S-CSCF finds the dialog
		m.Remove(sipmsg.PServedUser)
	case d.Emergency && sos, !d.Emergency && len(d.Steps) > 0 && (calls || d.HelpLine && sos):
		m.SetRequestURI(uri)
		m.Set(sipmsg.Route, "<sip:"+env.Sealer.Seal(token.Token{Mode: token.Binding, Group: trunks.ID, Binding: token.Trunks})+"@"+g.Home.Domain+";lr>")
		return state.PCSCF, refusal
	case d.Emergency, m.Method() == "INVITE" && dialplan.IsEmergency(st, g.Home.Domain, uri):
		refusal.Status = 380
	case err == nil && service.IsDeposit(target): // a phone has dialled it
		refusal.Status = 404
	case d.Local != "":
		m.SetRequestURI(d.Local)
		m.Remove(sipmsg.PServedUser)
	case calls:
		refusal = d
	default:
		refusal.Status, refusal.Reason = 404, dialplan.ReasonNoRoute
	}
	return state.ICSCF, refusal
}
