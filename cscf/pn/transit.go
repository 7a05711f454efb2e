package pn

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/alg"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
	"bellwether/ha/chord"
)

// If the PNs of caller and callee cannot send each other media, a hub relays it: a PN that takes
// packets from both, and may be one of the two. The callee's PN sends the INVITE to the hub and gets it
// back, and names the hub in its Record-Route. Later requests go there from their sender's PN.
//
// A hub that only connects outwards has to send first, to relays that learn its router's ports. So
// it makes hubs of the other two PNs as well.

// The steps of a hubPath.
const (
	awaitsLink   = "link" // at the callee's PN, which has none to the caller's
	toHub, atHub = "to", "at"
	pastHubs     = "past"
)

// hubPath is a request's way through its hubs.
type hubPath struct {
	step   string
	passed int // of hubs
	hubs   []chord.Peer
}

func hubPathOf(m *sipmsg.Message) hubPath {
	t := private.TransitOf(m)
	if h := (hubPath{t.Step, t.Passed, flowtoken.SplitHubs(t.Hubs)}); h.passed < len(h.hubs) || h.step != toHub && h.step != atHub {
		return h
	}
	return hubPath{}
}

// set with the zero value removes the path.
func (h hubPath) set(m *sipmsg.Message) {
	private.SetTransit(m, private.Transit{Step: h.step, Passed: h.passed, Hubs: flowtoken.JoinHubs(h.hubs)})
}

// next returns the path behind the present hub.
func (h hubPath) next() hubPath {
	if h.step, h.passed = toHub, h.passed+1; h.passed == len(h.hubs) {
		h.step = pastHubs
	}
	return h
}

// detour makes an initial INVITE for a flow of this PN go to a hub first, if it needs one. If only a
// new link can tell, it goes to this PN, where it waits without holding up the other targets.
func (p *PN) detour(m *sipmsg.Message, t flowtoken.Token) (transaction.Peer, bool) {
	if !isInitial(m) || hubPathOf(m).step != "" {
		return transaction.Peer{}, false
	}
	caller, to := p.sealer.CallerOf(m), p.self
	if r, linked := p.Peers.Ring.Route(caller); !linked && caller != p.self && caller != "" {
		hubPath{step: awaitsLink}.set(m)
	} else if to = p.Peers.HubFor(caller, r); to != "" {
		t.PN = p.self
		hubPath{atHub, 0, []chord.Peer{to}}.set(m)
	} else {
		return transaction.Peer{}, false
	}
	p.spiral(m, t)
	return p.hops.of(to), true
}

// spiral routes an INVITE to a flow, with the count of hops as in setStage.
func (p *PN) spiral(m *sipmsg.Message, t flowtoken.Token) {
	hops, _ := m.MaxForwards()
	m.Set(sipmsg.Route, strings.TrimSuffix(p.entry(flowtoken.ScopeOf(m), t, false), ">")+";hops="+strconv.Itoa(hops)+">")
}

// passedHubs takes from a request the hubs that it has passed. Only those of an initial INVITE count.
func passedHubs(m *sipmsg.Message) []chord.Peer {
	h := hubPathOf(m)
	hubPath{}.set(m)
	if h.step != pastHubs || !isInitial(m) {
		return nil
	}
	return h.hubs
}

// transit takes a request to its next hub, or through the ALG there. It reports false if the request is to be routed on.
func (p *PN) transit(j *job, m *sipmsg.Message) bool {
	switch h := hubPathOf(m); {
	case h.step == awaitsLink:
		if caller := p.sealer.CallerOf(m); !p.Peers.Ring.Connect(caller) {
			return p.awaitLink(j, m, caller)
		}
		hubPath{}.set(m)
	case h.step == toHub:
		return p.sendToHub(j, m, h)
	case h.step == atHub && isInitial(m):
		return p.inviteAtHub(j, m, h)
	case h.step == atHub:
		return p.leaveHub(j, m, h, p.passAtHub(j, m))
	}
	return false
}

// awaitLink routes an INVITE again in a moment, until linkTimeout. Its result is that of transit, as in the following.
func (p *PN) awaitLink(j *job, m *sipmsg.Message, to chord.Peer) bool {
	if time.Since(j.start) >= linkTimeout {
		return p.withoutMediaPath(j, m, to)
	}
	p.after(peers.RetryDelay, func() { p.route(j, m) })
	return true
}

// withoutMediaPath refuses an INVITE with 480, which leads to a mailbox. An emergency call is tried anyway.
func (p *PN) withoutMediaPath(j *job, m *sipmsg.Message, to chord.Peer) bool {
	const remedy = "let them reach each other, or run a PN that both reach"
	refused := j.r != nil && !isEmergency(m)
	p.cfg.Log.Warn("a call has no media path between this PN and a peer; "+remedy, "peer", to, "call", cdr.Clip(m.CallID()), "refused", refused)
	if !refused {
		h := hubPathOf(m)
		hubPath{step: pastHubs, hubs: h.hubs[:min(h.passed, len(h.hubs))]}.set(m)
		return false
	}
	j.r.Reply(480, "No Media Path", func(resp *sipmsg.Message) {
		resp.Add(sipmsg.Warning, "399 "+p.cfg.Home.Domain+" "+sipmsg.Quote(fmt.Sprintf("no media path between the PNs %s and %s; %s", p.self, to, remedy)))
		p.account(j, resp)
	})
	return true
}

func (p *PN) sendToHub(j *job, m *sipmsg.Message, h hubPath) bool {
	hub := h.hubs[h.passed]
	if _, linked := p.Peers.Ring.Route(hub); !linked && p.Peers.Ring.IsDown(hub) {
		if isInitial(m) {
			return p.withoutMediaPath(j, m, hub)
		}
		return p.leaveHub(j, m, h, 0) // a BYE must still arrive
	}
	next := m.Clone()
	if callee, ok := p.sealer.FlowOf(m); ok && isInitial(m) {
		p.spiral(next, callee)
	}
	hubPath{atHub, h.passed, h.hubs}.set(next)
	p.forward(j, m, [][]transaction.Target{{{Message: next, To: p.hops.of(hub)}}})
	return true
}

func (p *PN) leaveHub(j *job, m *sipmsg.Message, h hubPath, refusal int) bool {
	p.refuseMedia(j, refusal)
	h.next().set(m)
	return refusal != 0 || p.transit(j, m)
}

// inviteAtHub begins a session between the PNs before and after this one.
func (p *PN) inviteAtHub(j *job, m *sipmsg.Message, h hubPath) bool {
	callee, ok := p.sealer.FlowOf(m)
	caller := p.sealer.CallerOf(m)
	if !ok || caller == "" || j.r == nil {
		return false
	}
	all := slices.Concat([]chord.Peer{caller}, h.hubs, []chord.Peer{callee.PN})
	before, after := all[h.passed], all[h.passed+2]
	for _, pn := range []chord.Peer{before, after} {
		if pn != p.self && (!p.Peers.Ring.Connect(pn) || !p.Peers.Ring.Direct(pn)) {
			return p.awaitLink(j, m, pn)
		}
	}
	between := before != p.self && after != p.self
	if between && len(h.hubs) == 1 && (p.Peers.MasqueradedFor(before) || p.Peers.MasqueradedFor(after)) {
		hubPath{toHub, 0, all}.set(m)
		return p.transit(j, m)
	}
	source, nat := p.sourceOf(before)
	if !nat {
		p.sockets.LAN.Note(source, p.cfg.Public)
	}
	e := alg.Edge{
		ID: edgeID(callee.PN, callee.Remote, callee.Conn), Transit: true, Policy: state.RelayAlways, KeepAlive: between && len(h.hubs) > 1,
		Flow: sipmsg.Flow{Remote: netip.AddrPortFrom(source, 0)}, User: string(caller), NAT: nat, Emergency: isEmergency(m),
	}
	if source, nat := p.sourceOf(after); nat {
		e.CoreNAT = source
	}
	j.media.transit = &crossing{e, alg.FromAccess}
	return p.leaveHub(j, m, h, p.invite(j, m, *j.media.transit))
}

// passAtHub passes a request of a dialog.
func (p *PN) passAtHub(j *job, m *sipmsg.Message) (refusal int) {
	for _, from := range []alg.Direction{alg.FromAccess, alg.FromCore} {
		if id := p.alg.EdgeOf(m, from, true); id != 0 && m.ToTag() != "" {
			j.media.transit = &crossing{alg.Edge{ID: id, Transit: true}, from}
			return p.alg.Pass(p.layer, m, from, j.media.transit.Edge)
		}
	}
	return 0
}

// linkTimeout is how long a call waits for a link. A forwarded one takes 4 s over a satellite.
const linkTimeout = 6 * time.Second

// sourceOf returns the address from which a PN's packets come, and whether that is such a NAT's.
func (p *PN) sourceOf(pn chord.Peer) (source netip.Addr, nat bool) {
	if pn == p.self {
		return p.cfg.SIP.Addr(), false
	}
	if r, _ := p.Peers.Ring.Route(pn); peers.Translated(pn, r.Remote) {
		return r.Remote, true
	}
	return peers.HostOf(pn), false
}
