package pn

import (
	"cmp"
	"strings"
	"time"

	"bellwether/cscf/pn/calls"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/pickup"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
	"bellwether/ha/chord"
)

// A user's reach.Hunt runs at the PN that would ring the phones, and a room's at the owner of its
// number, if that can be reached. A group needs no owner, and so works in a branch that is cut off.

// Spiral implements reach.Proxy.
func (s serviceProxy) Spiral(m *sipmsg.Message, identity string, phones bool) (transaction.Target, bool) {
	if m.Remove(sipmsg.Route); phones {
		s.pn.setStage(m, toPhones)
	} else {
		s.pn.setStage(m, diverted)
		m.Set(sipmsg.PServedUser, "<"+identity+">")
	}
	t := transaction.Target{Message: m, To: s.pn.hops.of(s.pn.self)}
	return t, s.pn.mediaTarget(s.job, t) == 0
}

func (p *PN) callOf(m *sipmsg.Message) reach.Call {
	call := reach.CallOf(p.Directory.State(), p.cfg.Home.Domain, m, time.Now())
	call.EmergencyNumbers = usualEmergencyNumbers[:2]
	return call
}

func (p *PN) startHunt(j *job, m *sipmsg.Message, plan reach.Plan) {
	p.track(j, nil)
	h := &reach.Hunt{Proxy: serviceProxy{p, j}, Request: j.r, Invite: m, Network: p.cfg.Home, Call: p.callOf(m), Plan: plan, State: p.Directory.State}
	h.Removed = func() bool { return p.Directory.RemovedSince(h.Call.State, plan.Identity) }
	h.Start()
}

// followPlan carries the plan of a request's callee out, and reports whether there is one.
func (p *PN) followPlan(j *job, m *sipmsg.Message, callee directory.Account, s stage) bool {
	if !j.opensCall() || !reach.Applies(p.Directory.State(), callee.AOR) {
		return false
	}
	plan, cluster, ok := p.planFor(m, callee, s)
	if cluster != nil {
		p.toFlows(j, m, cluster)
	} else if ok {
		p.startHunt(j, m, plan)
	}
	return ok
}

// needsNoOwner reports whether any PN can serve the calls for an identity.
func (p *PN) needsNoOwner(identity string) bool {
	e, _ := p.Directory.State().Extension(dialplan.UserOf(identity))
	return (e.Room == nil || p.Peers.Ring.Copy("").CutOff) && reach.WithoutUser(p.Directory.State(), identity, time.Now())
}

// redirected follows a redirection by the callee's phones, and reports whether resp is one.
func (p *PN) redirected(j *job, t *transaction.Target, m, resp *sipmsg.Message) bool {
	if !reach.Redirects(resp) {
		return false
	}
	if _, picker := t.Any.(pickup.Order); picker || j.r.Cancelled() || m.ToTag() != "" { // nobody is to follow it
		resp.Remove(sipmsg.Contact)
		return false
	}
	if j.callee == "" {
		return false
	}
	plan, ok := p.callOf(m).Redirection(p.cfg.Home, j.callee, resp)
	if !ok {
		return false
	}
	if j.call != nil {
		j.call.Stop()
	}
	if h := j.pending.Halves[calls.CalleeSide]; h != nil {
		p.Calls.RemoveHalf(h)
		j.pending.Halves[calls.CalleeSide] = nil
	}
	p.startHunt(j, m, plan)
	return true
}

// deflects returns transaction.Forward.Decisive for the targets of a request. Only a user's phones are several.
func (p *PN) deflects(m *sipmsg.Message, groups [][]transaction.Target) func(*transaction.Target, *sipmsg.Message) bool {
	if len(groups) == 1 && len(groups[0]) == 1 || !isInitial(m) {
		return nil
	}
	return func(_ *transaction.Target, refusal *sipmsg.Message) bool {
		return p.callOf(m).Deflects(p.cfg.Home, p.Directory.Identity(m.RequestURI()), refusal)
	}
}

// transferOut serves an outside party whom a user transfers to a trunk, and reports whether m is one.
func (p *PN) transferOut(j *job, m *sipmsg.Message) bool {
	user := m.URIIn(sipmsg.PServedUser)
	if m.Remove(sipmsg.PServedUser); user == "" {
		return false
	}
	plan, outside := p.callOf(m).Transfer(user, p.Directory.InDomain(m.RequestURI()))
	if outside {
		p.startHunt(j, m, plan)
	} else {
		m.SetRequestURI(plan.Steps[0].Targets[0].URI)
	}
	return outside
}

// huntRoutes serves an INVITE of the IBCF for the routes of a number, and reports whether m is one.
func (p *PN) huntRoutes(j *job, m *sipmsg.Message) bool {
	steps := reach.StepsOf(j.r.Message)
	if len(steps) > 0 {
		p.startHunt(j, m, p.callOf(m).RoutePlan(dialplan.UserOf(m.RequestURI()), steps))
	}
	return len(steps) > 0
}

// routeDiverted takes a branch of a hunt.
func (p *PN) routeDiverted(j *job, m *sipmsg.Message) {
	user := m.URIIn(sipmsg.PServedUser)
	m.Remove(sipmsg.PServedUser)
	j.diversion = private.Diverted{By: user, Target: m.RequestURI()}
	switch u, _ := sipmsg.ParseURI(m.RequestURI()); {
	case !j.opensCall():
	case service.IsDeposit(u):
		p.deposit(j, m, u)
	case strings.HasPrefix(u.User, service.ConferencePrefix):
		p.Calls.FindMixer(u.User[len(service.ConferencePrefix):], p.sealer.CallerOf(m), func(mixer chord.Peer) {
			if !j.r.Finished() {
				p.toFlow(j, m, flowtoken.Token{PN: mixer, Transport: sipmsg.UDP})
			}
		})
	default:
		at := cmp.Or(p.Directory.ReachablePN(p.Directory.KnownAccount(user)), p.sealer.CallerOf(m))
		if !p.callOut(j, m, user, at) {
			p.setStage(m, terminating)
			p.route(j, m)
		}
	}
}

func (p *PN) toMediaServer(j *job, m *sipmsg.Message, uri string) {
	j.call = &service.Call{Proxy: serviceProxy{p, j}, Request: j.r, Invite: m}
	j.call.Send(service.Decision{Target: uri})
}

// lastDiversion returns who has diverted the call last, and leaves that in a response for another PN.
func (j *job) lastDiversion(resp *sipmsg.Message) (by, target string) {
	last := cmp.Or(private.TakeDiverted(resp), j.diversion)
	if last != (private.Diverted{}) && j.r.From.Group != 0 {
		last.AddTo(resp)
	}
	return last.By, last.Target
}

// recordDiversion corrects the caller's record of a diverted call, and adds that of an outside leg.
func (p *PN) recordDiversion(dialog string, r *cdr.Record, resp *sipmsg.Message, by, target string) {
	if !r.Answer.IsZero() {
		r.Callee = cdr.Clip(p.callee(sipmsg.NewRequest("INVITE", target), resp))
	}
	if calls.TrunkOf(resp) == "" {
		return
	}
	var leg cdr.Record
	*r, leg = r.Diverted(by, target, calls.TrunkOf(resp))
	p.Calls.Records.Queue.Add(dialog+calls.DivertedLeg, leg)
}

// recordMember adds the leg to a ring group's member or a diversion's target, whose phones at this PN
// have not answered.
func (p *PN) recordMember(j *job, resp *sipmsg.Message) {
	h := j.pending.Halves[calls.CalleeSide]
	if h == nil || !j.opensCall() {
		return
	}
	leg := h.Leg
	if leg.Reason != "" && h.Invite != nil && answeredByMediaServer(resp) {
		resp = j.r.Message.Response(487, "", "")
	} else if !cdr.MemberMissed(resp.Status(), j.r.CancelReason()) {
		return
	}
	if by, reason := reach.RungBy(p.Directory.State(), p.cfg.Home.Domain, j.r.Message, leg); by != "" {
		now := time.Now()
		r := h.RecordOf(h.Proxied(j.r.Message, resp, p.self, now), resp, now)
		r.To, leg.Reason = cdr.Clip(h.User), reason
		p.Calls.Records.Queue.Add("", r.RungBy(cdr.Clip(by), leg))
	}
}
