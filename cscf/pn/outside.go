package pn

import (
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/ibcf"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
	"bellwether/ha/chord"
)

// handOverTimeout is how long another PN has to take a call for its trunks.
const handOverTimeout = 3 * time.Second

// callOut applies the dial plan to the INVITE of a user at a PN, and reports whether that has taken it.
func (p *PN) callOut(j *job, m *sipmsg.Message, user string, at chord.Peer) bool {
	st, sites := p.Directory.DialPlan()
	sites.Self = string(at)
	if j.diversion != (private.Diverted{}) { // the user has written the target at home
		sites.Area = p.Directory.SiteOf(user)
	}
	d, _ := p.Directory.DecideAt(st, sites, user, m.RequestURI(), m.CallID())
	switch j.emergency = j.emergency || d.Emergency; {
	case d.Emergency && j.diversion != (private.Diverted{}):
		p.refuse(j, 403)
	case len(d.Steps) > 0 || d.Cluster:
		asOutgoing(st, m, user)
		p.newHunt(j, m, d, sites).next()
	case d.Emergency:
		p.refuseEmergency(j)
	case d.Status != 0:
		j.r.Reply(d.Status, d.Reason, func(resp *sipmsg.Message) { p.account(j, resp) })
	default:
		m.SetRequestURI(d.Local)
		d = sites.Detour(st, p.cfg.Home.Domain, user, m.CallID(), d, p.Peers.Unreachable)
		if len(d.Steps) == 0 {
			return false
		}
		publicDetour{p, j, m, user, d, sites}.start()
	}
	return true
}

// asOutgoing makes an INVITE that of a user for an IBCF.
func asOutgoing(st *state.State, m *sipmsg.Message, user string) {
	reach.Withhold(st, m.URIIn(sipmsg.PAssertedIdentity), m)
	m.Set(sipmsg.PServedUser, "<"+user+">")
}

// callIn routes an initial INVITE of the IBCF or the media server, which has chosen the target, and reports whether
// the request is one. Feature codes and outgoing routes do not apply.
func (p *PN) callIn(j *job, m *sipmsg.Message) bool {
	if j.r == nil || !isInitial(m) || !j.fromOwnAgent() {
		return false
	}
	if !p.replaces(j, m, m.URIIn(sipmsg.PServedUser), func() { p.toChosen(j, m) }) {
		p.toChosen(j, m)
	}
	return true
}

// fromOwnAgent reports whether this PN's IBCF or media server has sent a request.
func (j *job) fromOwnAgent() bool {
	return transport.IsMedia(j.r.From.Flow) && !transport.IsCluster(j.r.From.Flow)
}

func (p *PN) toChosen(j *job, m *sipmsg.Message) {
	var last sipmsg.NameAddr
	for route := range j.r.Message.Elements(sipmsg.Route) {
		last, _ = sipmsg.ParseNameAddr(route)
	}
	target, _ := sipmsg.ParseURI(m.RequestURI())
	switch d, _ := ibcf.Transit(last.URI); {
	case len(d.Steps) > 0:
		d.Number, j.emergency = target.User, d.Emergency
		p.newHunt(j, m, d, p.Directory.Sites()).next()
	case p.huntRoutes(j, m):
	case service.IsDeposit(target):
		p.toFlow(j, m, flowtoken.Token{PN: p.self, Transport: sipmsg.UDP})
	case p.transferOut(j, m):
	default:
		p.setStage(m, terminating)
		p.route(j, m)
	}
}

// toTrunks sends a request of a dialog straight to the IBCF in its route set, and reports
// whether it has one. An outside party has no owner who knows a later flow.
func (p *PN) toTrunks(j *job, m *sipmsg.Message) bool {
	t, ok := p.sealer.RecordedFlow(m)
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
	gateways []flowtoken.Token // to the cluster, that are left
	refusal  *sipmsg.Message   // of the last IBCF
	// otherwise, if not nil, takes a call that the trunks have not brought to its callee.
	otherwise func()
}

func (p *PN) newHunt(j *job, m *sipmsg.Message, d dialplan.Decision, sites dialplan.Sites) *hunt {
	if d.Emergency { // it has to show the caller's location if it can
		emergency.Mark(m)
	} else {
		down := func(s dialplan.Step) bool {
			t, ok := p.Directory.State().Trunk(s.Trunk)
			return ok && p.Trunks.Down(t)
		}
		d.Steps = slices.Concat(slices.DeleteFunc(slices.Clone(d.Steps), down), slices.DeleteFunc(d.Steps, func(s dialplan.Step) bool { return !down(s) }))
	}
	h := &hunt{PN: p, job: j, invite: m, decision: d, sites: sites}
	if d.Cluster {
		h.gateways = p.gateways(m)
	}
	return h
}

// next gives the call to the next PN that is up, with the steps in a row that are its own, and
// at last to the cluster.
func (h *hunt) next() {
	d, m := h.decision, h.invite.Clone()
	pnOf := func(s dialplan.Step) chord.Peer { return chord.Peer(h.sites.Trunks[s.Trunk].PN) }
	left := slices.DeleteFunc(d.Steps, func(s dialplan.Step) bool { return pnOf(s) != h.self && h.Peers.Ring.IsDown(pnOf(s)) })
	switch {
	case h.job.r.Cancelled() || len(left)+len(h.gateways) == 0:
		h.giveUp()
	case len(left) == 0:
		gateway := h.gateways[0]
		h.decision.Steps, h.gateways = nil, h.gateways[1:]
		m.SetRequestURI(h.Directory.InDomain(m.RequestURI()))
		h.send(m, gateway, func(refusal *sipmsg.Message) bool {
			if refusal.Reason() == ReasonNoGateway {
				return true
			}
			if h.refusal == nil || refusal.Status() != 380 && refusal.Reason() != dialplan.ReasonNoRoute { // else it has no trunk for the call
				h.refusal = refusal
			}
			h.gateways = nil
			return true
		})
	default:
		n := 1
		for n < len(left) && pnOf(left[n]) == pnOf(left[0]) {
			n++
		}
		d.Steps, h.decision.Steps = left[:n], left[n:]
		uri := ibcf.Target(h.cfg.Home.Domain, d, n < len(left) || len(h.gateways) > 0)
		if m.Secure() {
			uri = strings.Replace(uri, "sip:", "sips:", 1)
		}
		m.SetRequestURI(uri)
		h.send(m, flowtoken.Token{PN: pnOf(left[0]), Transport: sipmsg.UDP, Conn: transport.TrunksConn}, func(refusal *sipmsg.Message) bool {
			h.refusal = refusal
			return ibcf.Exhausted(refusal, left[n-1], d.Emergency)
		})
	}
}

// send forwards the call to a flow in memory. refused reports whether it goes on after a refusal.
func (h *hunt) send(m *sipmsg.Message, flow flowtoken.Token, refused func(*sipmsg.Message) bool) {
	r := h.job.r
	to, _ := h.deliver(m, flow) // such a flow is never gone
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
			pending = false
			switch {
			case resp.Status() >= 300 && (unreachable || refused(resp)):
				h.next()
			case resp.Status() >= 300 && h.otherwise != nil && !calleeRefuses(resp):
				h.giveUp()
			default:
				return h.pass(h.job, resp)
			}
			return transaction.Drop
		},
	})
}

func (h *hunt) giveUp() {
	switch r := h.job.r; {
	case r.Cancelled():
		h.refuse(h.job, 487)
	case h.otherwise != nil:
		h.otherwise()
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
