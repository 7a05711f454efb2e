package pn

import (
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/ibcf"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha/chord"
)

// handOverTimeout is how long another PN has to take a call for its trunks.
const handOverTimeout = 3 * time.Second

// hasToken reports whether a request follows the route set of a dialog between phones.
func (p *PN) hasToken(m *sipmsg.Message) bool {
	_, ok := p.flowOf(m)
	return ok
}

// Decide applies the dial plan of a state to a call from a phone of this PN.
func (p *PN) Decide(st *state.State, caller, requestURI string) (dialplan.Decision, []dialplan.Step) {
	return p.decideAt(st, *p.plan.sites.Load(), caller, requestURI, "")
}

func (p *PN) decideAt(st *state.State, sites dialplan.Sites, caller, requestURI, callID string) (dialplan.Decision, []dialplan.Step) {
	uri := requestURI
	if u, err := sipmsg.ParseURI(uri); err == nil {
		if _, literal := u.HostPort(); literal { // see identity
			u.Host, u.Port = p.cfg.Home.Domain, 0
			uri = u.String()
		}
	}
	uri = p.cfg.Home.Target(st, uri)
	d, withheld := sites.Outgoing(st, p.cfg.Home.Domain, caller, uri, callID)
	if d.Local == uri {
		d.Local = requestURI
	}
	return d, withheld
}

// callOut applies the dial plan to an authenticated request, and reports whether that has taken it.
func (p *PN) callOut(j *job, m *sipmsg.Message) bool {
	if !isInitial(m) {
		return false
	}
	st, sites := p.DialPlan()
	sites.Self = string(p.callerOf(m))
	d, _ := p.decideAt(st, sites, j.caller, m.RequestURI(), m.CallID())
	switch j.emergency = j.emergency || d.Emergency; {
	case len(d.Steps) > 0:
		m.Set(sipmsg.PServedUser, "<"+j.caller+">")
		p.hunt(j, m, d, sites)
	case d.Emergency:
		p.refuseEmergency(j)
	case d.Status != 0:
		j.r.Reply(d.Status, d.Reason, func(resp *sipmsg.Message) { p.account(j, resp) })
	default:
		m.SetRequestURI(d.Local)
		return false
	}
	return true
}

// callIn routes an initial INVITE of the IBCF, which has chosen the target, and reports whether
// the request is one. Feature codes and outgoing routes do not apply.
func (p *PN) callIn(j *job, m *sipmsg.Message) bool {
	if j.r == nil || !isTrunks(j.r.From.Flow) || !isInitial(m) {
		return false
	}
	routes := slices.Collect(j.r.Message.Elements(sipmsg.Route))
	last, _ := sipmsg.ParseNameAddr(routes[len(routes)-1])
	target, _ := sipmsg.ParseURI(m.RequestURI())
	switch d, _ := ibcf.Transit(last.URI); {
	case len(d.Steps) > 0:
		d.Number, j.emergency = target.User, d.Emergency
		p.hunt(j, m, d, *p.plan.sites.Load())
	case service.IsDeposit(target):
		p.toFlow(j, m, flowToken{PN: p.self, Transport: sipmsg.UDP})
	default:
		p.setStage(m, terminating)
		p.route(j, m)
	}
	return true
}

// toTrunks sends a request of a dialog straight to the IBCF in its route set, and reports
// whether it has one. An outside party has no owner who knows a later flow.
func (p *PN) toTrunks(j *job, m *sipmsg.Message) bool {
	t, ok := p.recordedFlow(m)
	if ok = ok && !t.Remote.IsValid() && t.Conn != 0; ok {
		p.toFlow(j, m, t)
	}
	return ok
}

// hunt is an outgoing call on its way from one PN's trunks to the next one's.
type hunt struct {
	*PN
	job      *job
	invite   *sipmsg.Message
	decision dialplan.Decision // with the steps that are left
	sites    dialplan.Sites
	refusal  *sipmsg.Message // of the last IBCF
}

func (p *PN) hunt(j *job, m *sipmsg.Message, d dialplan.Decision, sites dialplan.Sites) {
	if d.Emergency { // it has to show the caller's location if it can
		emergency.Mark(m)
	} else {
		down := func(s dialplan.Step) bool {
			t, ok := p.state().Trunk(s.Trunk)
			return ok && p.trunks.Down(t)
		}
		d.Steps = slices.Concat(slices.DeleteFunc(slices.Clone(d.Steps), down), slices.DeleteFunc(d.Steps, func(s dialplan.Step) bool { return !down(s) }))
	}
	(&hunt{PN: p, job: j, invite: m, decision: d, sites: sites}).next()
}

// next gives the call to the next PN that is up, with the steps in a row that are its own.
func (h *hunt) next() {
	d, r := h.decision, h.job.r
	pnOf := func(s dialplan.Step) chord.Peer { return chord.Peer(h.sites.Trunks[s.Trunk].PN) }
	left := slices.DeleteFunc(d.Steps, func(s dialplan.Step) bool { return pnOf(s) != h.self && h.ring.IsDown(pnOf(s)) })
	if len(left) == 0 || r.Cancelled() {
		h.giveUp()
		return
	}
	n := 1
	for n < len(left) && pnOf(left[n]) == pnOf(left[0]) {
		n++
	}
	d.Steps, h.decision.Steps = left[:n], left[n:]
	m, uri := h.invite.Clone(), ibcf.Target(h.cfg.Home.Domain, d, n < len(left))
	if m.Secure() {
		uri = strings.Replace(uri, "sip:", "sips:", 1)
	}
	m.SetRequestURI(uri)
	to, _ := h.deliver(m, flowToken{PN: pnOf(left[0]), Transport: sipmsg.UDP, Conn: trunksConn}) // a flow in memory is never gone
	targets := h.mediaTargets(h.job, [][]transaction.Target{{{Message: m, To: to}}})
	if len(targets) == 0 {
		return
	}
	h.track(h.job, targets[0])
	pending := true
	if to.Group != 0 {
		h.after(handOverTimeout, func() {
			if pending && !r.Finished() && !r.Proceeding() {
				r.Abandon()
				h.next()
			}
		})
	}
	unreachable := false
	r.Forward(transaction.Forward{
		Groups: targets,
		Failed: func(_ *transaction.Request, _ *transaction.Target, status int) { unreachable = status == 503 },
		Response: func(_ *transaction.Request, _ *transaction.Target, resp *sipmsg.Message) transaction.Verdict {
			if pending = false; resp.Status() < 300 || !unreachable && !ibcf.Exhausted(resp, d.Steps[n-1], d.Emergency) {
				return h.pass(h.job, resp)
			}
			if !unreachable {
				h.refusal = resp
			}
			h.next()
			return transaction.Drop
		},
	})
}

func (h *hunt) giveUp() {
	switch r := h.job.r; {
	case r.Cancelled():
		h.refuse(h.job, 487)
	case h.refusal != nil:
		if h.pass(h.job, h.refusal) == transaction.Pass {
			r.Pass(h.refusal)
		}
	case h.decision.Emergency:
		h.refuseEmergency(h.job)
	default:
		r.Reply(502, "No Trunk Available", func(resp *sipmsg.Message) { h.account(h.job, resp) })
	}
}
