package pn

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"bellwether/cscf/pn/calls"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/service"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
	"bellwether/ha/chord"
)

// stage says what the owner of a user is to do with a request. Between PNs it is the user
// part of the top Route.
type stage string

const (
	registrar   stage = "reg"    // the owner of To: authenticate, and change the contacts
	originating stage = "orig"   // the owner of the sender: authenticate
	terminating stage = "term"   // the owner of the Request-URI: fork to the contacts
	inDialog    stage = "dialog" // the owner of To: pass on a request of a dialog
	toPhones    stage = "phones" // as terminating, behind the user's services
	diverted    stage = "cdiv"   // this PN: apply the dial plan for the user of P-Served-User

	afterCluster stage = "own" // as terminating, behind the services of the cluster
)

const (
	maxTries = 60
	// directTimeout is how long a phone whose PN is down has for its first response.
	directTimeout = 4 * time.Second
)

// job is a request on its way through this PN.
type job struct {
	r      *transaction.Request // nil for an ACK
	start  time.Time
	tries  int
	call   *service.Call // nil: no service applies
	caller string        // whom this PN has authenticated, or a response has named
	media  jobMedia

	pending   calls.Invite
	emergency bool
	callee    string          // whose redirection this PN follows
	invite    *sipmsg.Message // as it was routed last, for a pickup
	diversion private.Diverted
	leg       private.Leg // of an INVITE that has entered the ring here
	recordID  string      // of its record

	replacesAtPhone bool
}

func (p *PN) refuse(j *job, status int) {
	if j.r != nil {
		j.r.Reply(status, "", func(resp *sipmsg.Message) { p.account(j, resp) })
	}
}

// setStage replaces the top Route. The count of hops keeps a request that walks back to an
// earlier PN from being taken for a loop; Max-Forwards bounds that.
func (p *PN) setStage(m *sipmsg.Message, s stage) {
	hops, _ := m.MaxForwards()
	m.Pop(sipmsg.Route)
	m.Push(sipmsg.Route, "<sip:"+string(s)+"@"+p.cfg.Home.Domain+";lr;hops="+strconv.Itoa(hops)+">")
}

// findResponsiblePN finds the PN that owns a user. done runs on this PN's goroutine. A phone's
// request first goes to the likely owner, which saves the round trips of a lookup; if that is wrong,
// it looks the owner up.
func (p *PN) findResponsiblePN(j *job, user string, done func(chord.Result)) {
	if j.tries == 0 && j.r != nil && j.r.From.Group == 0 {
		if likely := p.Peers.Ring.LikelyOwner(user); likely != "" {
			done(chord.Result{Owner: chord.VNode{Peer: likely}})
			return
		}
	}
	p.Peers.Ring.Lookup(user, func(r chord.Result) { p.post(func() { done(r) }) })
}

// route takes a request one step further by its top Route.
func (p *PN) route(j *job, m *sipmsg.Message) {
	if j.r != nil && j.r.Finished() {
		return
	}
	if j.tries < maxReferTries && p.overtakesRefer(m) {
		p.retry(j, m)
		return
	}
	if p.transit(j, m) {
		return
	}
	route, _ := m.TopRoute()
	u, _ := sipmsg.ParseURI(route.URI)
	s := stage(u.User)
	if (s == terminating || s == afterCluster) && emergency.IsCallback(m) {
		s = toPhones
	}
	if s == inDialog && p.toTrunks(j, m) {
		return
	}
	if s == diverted {
		p.routeDiverted(j, m)
		return
	}
	name := p.userOf(s, m)
	if (s == terminating || s == afterCluster) && p.needsNoOwner(name) && p.followPlan(j, m, directory.Account{AOR: name}, s) {
		return
	}
	if name == "" {
		if t, ok := p.sealer.FlowOf(m); ok {
			p.toFlow(j, m, t)
		} else if !p.toRecordedFlow(j, m) {
			p.refuseStranger(j, s)
		}
		return
	}
	records, err := p.Directory.Owned(name)
	a, served := directory.ReadAccount(name, records), err == nil
	if !served {
		a, served = p.localAccount(j, m, s, name)
	}
	if !served {
		if s != inDialog || !p.bypassOwner(j, m, name) {
			p.toOwner(j, m, s, name)
		}
		return
	}
	switch s {
	case registrar:
		p.register(j, m, a)
	case originating:
		p.originate(j, m, a)
	case inDialog:
		p.continueDialog(j, m, a)
	default:
		if s == toPhones || !p.followPlan(j, m, a, s) {
			p.locate(j, m, a, s)
		}
	}
}

// userOf returns the user whose owner handles a stage, or "".
func (p *PN) userOf(s stage, m *sipmsg.Message) string {
	switch to, _ := m.To(); s {
	case registrar, inDialog:
		return p.Directory.Identity(to.URI)
	case originating:
		return p.auth.sender(m)
	case terminating, afterCluster, toPhones:
		return p.Directory.Identity(m.RequestURI())
	}
	return ""
}

// refuseStranger answers a request that names no user of the domain.
func (p *PN) refuseStranger(j *job, s stage) {
	switch {
	case j.r == nil:
	case s == terminating && sipmsg.Emergency(j.r.Message.RequestURI()):
		p.refuseEmergency(j)
	case s == originating && sipmsg.Emergency(j.r.Message.RequestURI()):
		j.r.ReplyStateless(380, "", emergency.SetAlternative)
	default:
		j.r.ReplyStateless(cmp.Or(map[stage]int{terminating: 404, afterCluster: 404, inDialog: 481}[s], 403), "", nil)
	}
}

// retry routes a request again in a moment.
func (p *PN) retry(j *job, m *sipmsg.Message) {
	if j.tries++; j.tries >= maxTries {
		p.withoutOwner(j, m)
		return
	}
	p.after(peers.RetryDelay, func() { p.route(j, m) })
}

// withoutOwner ends the search for an owner. A dialog goes on without one, and an emergency call
// is sent to another network.
func (p *PN) withoutOwner(j *job, m *sipmsg.Message) {
	switch {
	case p.toRecordedFlow(j, m):
	case j.r == nil || !p.dialsEmergency(m):
		p.refuse(j, 504)
	case j.caller == "":
		j.r.ReplyStateless(380, "", emergency.SetAlternative)
	default:
		p.refuseEmergency(j)
	}
}

func (p *PN) toOwner(j *job, m *sipmsg.Message, s stage, name string) {
	p.findResponsiblePN(j, name, func(found chord.Result) {
		switch {
		case found.Err != nil && p.Peers.ServesAlone(name): // since the lookup began
			p.retry(j, m)
		case found.Err != nil:
			p.withoutOwner(j, m)
		case found.Owner.Peer == p.self: // and its records are being copied
			p.retry(j, m)
		default:
			next := m.Clone()
			p.setStage(next, s)
			p.forward(j, m, [][]transaction.Target{{{Message: next, To: p.hops.of(found.Owner.Peer)}}})
		}
	})
}

// hop is a phone that a request goes to.
type hop struct {
	uri  string
	flow flowtoken.Token
}

// locate sends a request to the contacts of its user, those of the highest q first.
func (p *PN) locate(j *job, m *sipmsg.Message, a directory.Account, s stage) {
	slices.SortStableFunc(a.Contacts, func(x, y registration.Contact) int { return y.Q - x.Q })
	var groups [][]hop
	q := -1
	contacts := p.Directory.Admitted(a.AOR, registration.Normal(a.Contacts))
	if phone, ok := emergency.CallbackOf(m); ok {
		contacts = registration.CalledBack(a.Contacts, phone, flowtoken.PhoneName)
	}
	for _, c := range contacts {
		flow := flowtoken.Read(c.Path[0])
		uri, _ := sipmsg.ParseURI(c.Target())
		switch {
		case m.Secure() && !flow.Transport.Secure():
			continue
		case m.Secure():
			uri.Scheme = "sips"
		default:
			uri.Scheme = "sip" // RFC 5630 §5.3
		}
		if c.Q != q {
			groups, q = append(groups, nil), c.Q
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], hop{uri.String(), flow})
	}
	if p.refusesSecondCall(j, m, a.AOR) {
		p.offerUnlessBusy(j, m, a, groups, s)
	} else {
		p.offered(j, m, a, groups, s)
	}
}

// toFlow sends a request to one phone, and leaves its Request-URI as it is.
func (p *PN) toFlow(j *job, m *sipmsg.Message, t flowtoken.Token) {
	switch {
	case m.Method() != "SUBSCRIBE" || t.PN != p.self || t.Remote.IsValid():
		p.nameCallee(m)
		p.toFlows(j, m, [][]hop{{{m.RequestURI(), t}}})
	case m.ToTag() != "": // no notifier is behind an inner flow
		p.refuse(j, 481)
	default:
		p.refuse(j, 403)
	}
}

func (p *PN) toFlows(j *job, m *sipmsg.Message, groups [][]hop) {
	if all := p.targets(m, groups); len(all) > 0 {
		p.forward(j, m, all)
	} else {
		p.refuse(j, 480)
	}
}

// targets returns a request for each flow that is not gone.
func (p *PN) targets(m *sipmsg.Message, groups [][]hop) (all [][]transaction.Target) {
	for i, group := range groups {
		var targets []transaction.Target
		for _, h := range group {
			next := m.Clone()
			next.SetRequestURI(h.uri)
			to, ok := p.deliver(next, h.flow)
			if !ok {
				continue
			}
			if i < len(groups)-1 {
				service.MarkFallback(next)
			}
			t := transaction.Target{Message: next, To: to, Any: h.flow}
			if transport.IsPhone(to) {
				t.Phone, t.Fit, t.ResponseTimeout = true, p.shortenRoute, service.TakeResponseTimeout(next)
			}
			if targets = append(targets, t); h.flow.PN != p.self && to.Group == 0 && m.Method() != "ACK" {
				p.after(directTimeout, func() {
					if p.layer.Unanswered(next) {
						p.layer.Unreachable(to)
					}
				})
			}
		}
		if len(targets) > 0 {
			all = append(all, targets)
		}
	}
	return all
}

// forward sends a request on, and routes m anew if that fails for a PN that is down.
func (p *PN) forward(j *job, m *sipmsg.Message, groups [][]transaction.Target) {
	if groups = p.mediaTargets(j, groups); len(groups) == 0 {
		return
	}
	if j.r == nil {
		p.layer.Relay(groups[0][0].Message, groups[0][0].To)
		return
	}
	j.invite = m
	p.track(j, slices.Concat(groups...))
	down, gone := false, false
	j.r.Forward(transaction.Forward{
		Groups:   groups,
		Decisive: p.deflects(m, groups),
		Again:    p.withMoreCodecs(j),
		Failed: func(_ *transaction.Request, t *transaction.Target, status int) {
			down = down || status == 503 && t.To.Group != 0
			gone = gone || status == 503 && t.To.Group == 0
		},
		Response: func(_ *transaction.Request, t *transaction.Target, resp *sipmsg.Message) transaction.Verdict {
			p.mediaOfResponse(j, t, resp)
			p.calleeResponded(j, t, resp)
			j.notePicker(t, resp)
			if down && resp.Status() == 500 || p.updateOwner(j, resp) {
				p.retry(j, m)
				return transaction.Drop
			}
			if p.redirected(j, t, m, resp) {
				return transaction.Drop
			}
			if !gone || resp.Status() != 500 {
				return p.response(j, t, resp)
			}
			if unavailable := j.r.Message.Response(480, "", resp.ToTag()); p.response(j, t, unavailable) == transaction.Pass {
				j.r.Pass(unavailable)
			}
			return transaction.Drop
		},
	})
}

// response gives a target's response to the callee's services, if any apply.
func (p *PN) response(j *job, t *transaction.Target, resp *sipmsg.Message) transaction.Verdict {
	if j.call != nil {
		return j.call.Response(j.r, t, resp)
	}
	return p.pass(j, resp)
}

// pass lets a response go upstream.
func (p *PN) pass(j *job, resp *sipmsg.Message) transaction.Verdict {
	p.observe(j.r, resp)
	p.account(j, resp)
	p.mediaUpstream(j, resp)
	return transaction.Pass
}
