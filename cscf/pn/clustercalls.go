package pn

import (
	"net/url"

	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
)

// The ring and the cluster beside it both have the cluster's services. One of them applies those to a call.

// planFor is reach.Call.PlanFor, without the services that the cluster applies. If the call is for
// the cluster alone, it returns the way there.
func (p *PN) planFor(m *sipmsg.Message, callee directory.Account, s stage) (plan reach.Plan, cluster [][]hop, ok bool) {
	call := p.callOf(m)
	if plan, ok = call.PlanFor(callee.AOR); !ok || !p.cfg.besideCluster() {
		return plan, nil, ok
	}
	withoutCopy := p.Directory.WithoutCopy(callee.AOR)
	if withoutCopy == nil {
		return plan, nil, true
	}
	call.State, _ = call.State.Apply(call.State.Index(), withoutCopy)
	own, hasOwn := call.PlanFor(callee.AOR)
	if s == afterCluster {
		return own, nil, hasOwn
	}
	if len(plan.Steps) == 0 || plan.Name != "" { // only the ring reaches a group's members on both sides
		return plan, nil, true
	}
	switch first := plan.Steps[0]; {
	case first.Phones:
		if len(callee.Contacts) == 0 && p.reachesCluster(m) {
			return own, nil, hasOwn
		}
	case hasOwn && (len(own.Steps) == 0 || !own.Steps[0].Phones):
	case first.Targets[0].Kind == reach.Room && cameFromCluster(m): // it cannot go back to the conference
		return own, nil, hasOwn
	case first.Targets[0].Kind == reach.Room, !call.Usable(first.Targets[0]):
		cluster = p.phonesInCluster(m, callee.AOR)
	}
	return plan, cluster, true
}

// deposit sends a call to the ring's mailbox of a user or a group, or else to the cluster's.
func (p *PN) deposit(j *job, m *sipmsg.Message, u sipmsg.URI) {
	escaped, _ := u.Params.Value("target")
	if owner, _ := url.PathUnescape(escaped); p.Directory.State().UserServices(owner).Mailbox() || !p.reachesCluster(m) {
		p.toMediaServer(j, m, m.RequestURI())
	} else {
		p.toFlows(j, m, p.phonesInCluster(m, m.RequestURI()))
	}
}

func (p *PN) reachesCluster(m *sipmsg.Message) bool { return len(p.gateways(m)) > 0 && !m.Secure() }

func cameFromCluster(m *sipmsg.Message) bool {
	return flowtoken.Read(m.Top(sipmsg.RecordRoute)).IsCluster()
}
