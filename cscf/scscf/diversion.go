package scscf

import (
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/ifc"
	"bellwether/cscf/routing/nexthop"
	"bellwether/cscf/routing/peering"
	"bellwether/cscf/service"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
)

// A reach.Hunt has a pass of its own, as an application server has. Its branches return with an
// original dialog identifier.

// Spiral implements reach.Proxy.
func (s *serviceCall) Spiral(m *sipmsg.Message, identity string, phones bool) (transaction.Target, bool) {
	return s.c.spiral(m, identity, phones), true
}

func (c *CSCF) spiral(m *sipmsg.Message, identity string, phones bool) transaction.Target {
	_, registered := c.users.findCallee([]string{identity}, time.Now())
	at := odi{User: identity, Case: ifc.OriginatingCDIV, Registered: registered}
	if phones {
		at.Case, at.Last = ifc.TerminatingRegistered, true
	}
	m.Set(sipmsg.Route, c.sealODI(at, sipmsg.Flow{}))
	return transaction.Target{Message: m, To: transaction.Peer{Group: c.cfg.Group, InProcess: true}}
}

func (c *CSCF) callOf(m *sipmsg.Message) reach.Call {
	call := reach.CallOf(c.core.State(), c.cfg.Domain, m, time.Now())
	_, sealed := c.targets.open(m.RequestURI(), call.Now)
	call.OnePhone, call.EmergencyNumbers = call.OnePhone || sealed, c.cfg.EmergencyNumbers
	return call
}

// hunt carries a plan out for m, the copy of r that goes on. half is that of follow.
func (c *CSCF) hunt(r *transaction.Request, m *sipmsg.Message, half string, p reach.Plan) {
	follow, done, ok := c.transitResponse, func(int) {}, true
	if half != transit { // the passes of its branches record the route
		follow, done, ok = c.follow(r, m, half, "")
	}
	if !ok {
		return
	}
	proxy := &serviceCall{Request: r, c: c, follow: follow, done: done}
	h := &reach.Hunt{Proxy: proxy, Request: r, Invite: m, Network: c.network(), Call: c.callOf(m), Plan: p, State: c.core.State}
	if h.Start(); !r.Recovered() {
		done(483)
	}
}

// ownHalf is the half of a pass that the callee's services have to themselves.
func (c *CSCF) ownHalf(m *sipmsg.Message) string {
	if c.bills(m, Terminating) {
		return beforeMedia
	}
	return transit
}

// planFor returns the plan of a request's callee, whose identity is user if it is a subscriber.
func (c *CSCF) planFor(r *transaction.Request, m *sipmsg.Message, user string) (reach.Plan, bool) {
	if r.Recovered() { // the services may have changed since
		sent := r.RecoveredBranch().Message
		if !reach.IsBranch(sent) {
			return reach.Plan{}, false
		}
		at, _ := c.openODI(sent)
		p, _ := c.callOf(m).PlanFor(at.User)
		return p, true
	}
	if m.Method() != "INVITE" {
		return reach.Plan{}, false
	}
	st := c.core.State()
	if user == "" {
		called, _ := sipmsg.ParseURI(m.RequestURI())
		identities := hss.Identities(called)
		if i := slices.IndexFunc(identities, func(id string) bool {
			_, barred := st.PrivateIdentity(id)
			return !barred && reach.Applies(st, id)
		}); i >= 0 {
			user = identities[i]
		}
	}
	if !reach.Applies(st, user) {
		return reach.Plan{}, false
	}
	return c.callOf(m).PlanFor(user)
}

// redirecting follows a redirection by the phones of an identity, and a pickup. next sees the phones' responses.
func (c *CSCF) redirecting(identity string, next responseFunc) responseFunc {
	return func(r *transaction.Request, t *transaction.Target, resp *sipmsg.Message) transaction.Verdict {
		if t != nil && t.To.Group == c.cfg.Group && resp.Status() < 300 {
			return c.pickedUp(r, resp, next)
		}
		if reach.Redirects(resp) && r.Cancelled() {
			resp.Remove(sipmsg.Contact)
		}
		if resp.Status()/100 != 3 || r.Message.Method() != "INVITE" || r.Cancelled() || r.From.Group == c.cfg.Group {
			return next(r, t, resp)
		}
		m := r.Message.Clone()
		p, ok := c.callOf(m).Redirection(c.network(), identity, resp)
		if !ok {
			return next(r, t, resp)
		}
		next(r, t, resp) // it ends the half
		c.hunt(r, m, c.ownHalf(m), p)
		return transaction.Drop
	}
}

// deflects returns transaction.Forward.Decisive for the phones of a user.
func (c *CSCF) deflects(m *sipmsg.Message, s served) func(*transaction.Target, *sipmsg.Message) bool {
	if len(s.contacts) < 2 || m.Method() != "INVITE" {
		return nil
	}
	identity := s.identity.URI
	return func(_ *transaction.Target, refusal *sipmsg.Message) bool {
		return c.callOf(m).Deflects(c.network(), identity, refusal)
	}
}

// toMedia serves a branch of a hunt that is for a mailbox or a room, and reports whether m is one.
func (c *CSCF) toMedia(r *transaction.Request, m *sipmsg.Message, u sipmsg.URI) bool {
	room, isRoom := strings.CutPrefix(u.User, service.ConferencePrefix)
	if r.From.Group != c.cfg.Group || !reach.IsBranch(r.Message) || !isRoom && !service.IsDeposit(u) {
		return false
	}
	call := c.newServiceCall(r, m, service.User{}, service.Decision{Target: m.RequestURI()})
	if call == nil {
		r.Reply(480, "", nil)
		return true
	}
	if nexthop.FromRing(m, c.core.State(), c.cfg.Sealer) { // no other pass is in its route set
		c.recordRoute(m, transitLeg)
	}
	if isRoom {
		c.toRoom(call, room)
	} else {
		call.send(c.transitResponse, func(int) {})
	}
	return true
}

// transferOut serves an outside party whom a user transfers to a trunk, and reports whether m is one.
func (c *CSCF) transferOut(r *transaction.Request, m *sipmsg.Message) bool {
	if _, served := m.Value(sipmsg.PServedUser); !served {
		return false
	}
	user := peering.ServedUser(m)
	m.Remove(sipmsg.PServedUser)
	p, outside := c.callOf(m).Transfer(user, m.RequestURI())
	if r.Recovered() {
		outside = reach.IsBranch(r.RecoveredBranch().Message)
	}
	if outside {
		c.hunt(r, m, Originating, p)
	} else {
		m.SetRequestURI(p.Steps[0].Targets[0].URI)
	}
	return outside
}

// divertToTrunk is toTrunk for a branch of a hunt. The trunk is in the record of the user who
// diverts, and not in the caller's.
func (c *CSCF) divertToTrunk(r *transaction.Request, m *sipmsg.Message) {
	private.SetTrunk(m, private.Trunk{})
	follow, done, ok := c.follow(r, m, beforeMedia, "")
	if !ok {
		return
	}
	private.Trunk{Name: trunkOf(r.Message)}.AddTo(m) // the IBCF shows the number of an outside caller
	c.send(r, m, state.PCSCF, func(r *transaction.Request, t *transaction.Target, resp *sipmsg.Message) transaction.Verdict {
		defer private.SetTrunk(resp, private.Trunk{})
		return follow(r, t, resp)
	}, done)
}

// diverter returns the identity that diverts a request of divertToTrunk; "" for any other.
func (c *CSCF) diverter(m *sipmsg.Message, half string) string {
	if half == Originating || !c.sentByIBCF(m) {
		return ""
	}
	return text(peering.ServedUser(m))
}
