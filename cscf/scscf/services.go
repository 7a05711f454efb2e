package scscf

import (
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/routing/nexthop"
	"bellwether/cscf/service"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// A user's services come last in each chain of application servers. Package service decides
// about them; this file gives it the records and the routes.

type responseFunc = func(*transaction.Request, *transaction.Target, *sipmsg.Message) transaction.Verdict

// serviceCall is a request that a service applies to, and its service.Proxy.
type serviceCall struct {
	service.Call
	decision service.Decision // the first one
	server   state.GroupID    // 0: that of placeCall
	c        *CSCF
	follow   responseFunc // and done: see CSCF.follow
	done     func(status int)
}

// newServiceCall returns nil if no service applies. m is the copy of r that goes on.
func (c *CSCF) newServiceCall(r *transaction.Request, m *sipmsg.Message, u service.User, d service.Decision) *serviceCall {
	if d == (service.Decision{}) {
		return nil
	}
	groups := service.MediaGroups(c.core.State())
	if len(groups) == 0 {
		return nil
	}
	if d.RingTime > 0 {
		service.MarkFallback(m)
	}
	call := &serviceCall{decision: d, c: c}
	call.Call = service.Call{Proxy: call, Request: r, Invite: m, User: u, MediaGroups: groups}
	return call
}

// dialled applies the caller's services. A subscriber or an attendant wins over a feature code.
func (c *CSCF) dialled(r *transaction.Request, m *sipmsg.Message, caller string) *serviceCall {
	if !service.DialsFeature(m.RequestURI()) {
		return nil
	}
	st := c.core.State()
	number, _ := sipmsg.ParseURI(m.RequestURI())
	if _, taken := st.PrivateIdentity(number.AOR()); taken || st.UserServices(number.AOR()).Attendant {
		return nil
	}
	u := service.User{Domain: c.cfg.Domain}
	u.Identity, u.UserServices = hss.ServicesOf(st, caller)
	return c.newServiceCall(r, m, u, service.Decide(u, m, service.Dialled))
}

// offered applies the callee's services.
func (c *CSCF) offered(r *transaction.Request, m *sipmsg.Message) *serviceCall {
	st := c.core.State()
	if m.Method() != "INVITE" {
		return nil
	}
	if _, ok := st.VoicemailGroup(); !ok {
		return nil
	}
	called, _ := sipmsg.ParseURI(m.RequestURI())
	if service.IsDeposit(called) && nexthop.FromRing(m, st, c.cfg.Sealer) {
		return c.addressedToMailbox(r, m)
	}
	for _, identity := range hss.Identities(called) {
		u := service.User{Identity: identity, Domain: c.cfg.Domain, UserServices: st.UserServices(identity)}
		if !u.Attendant {
			u.Identity, u.UserServices = hss.ServicesOf(st, identity)
		}
		if call := c.newServiceCall(r, m, u, service.Decide(u, m, service.Offered)); call != nil {
			return call
		}
	}
	return nil
}

// addressedToMailbox is for a call that the IBCF or a ring has routed there.
func (c *CSCF) addressedToMailbox(r *transaction.Request, m *sipmsg.Message) *serviceCall {
	if u, _ := sipmsg.ParseURI(m.RequestURI()); m.Method() != "INVITE" || !service.IsDeposit(u) {
		return nil
	}
	return c.newServiceCall(r, m, service.User{}, service.Decision{Target: m.RequestURI()})
}

// applyServices gives a request that has passed the callee's criteria to the services and the phones.
func (c *CSCF) applyServices(r *transaction.Request, m *sipmsg.Message, at odi, s served) {
	if p, ok := c.planFor(r, m, at.User); ok {
		c.hunt(r, m, c.ownHalf(m), p)
		return
	}
	call := c.offered(r, m)
	if !c.hasOwnPass(r, call, s) {
		c.deliver(r, m, s, call)
		return
	}
	follow, done, ok := c.follow(r, m, c.ownHalf(m), "")
	switch {
	case !ok:
	case call == nil:
		r.Forward(transaction.Forward{Response: follow})
	case call.decision.Target != "":
		call.send(follow, done)
	default:
		at.Last = true
		if c.returnToSelf(r, m.Clone(), at, call.ring(follow, done, branchOf(m))); !r.Recovered() {
			done(483)
		}
	}
}

// hasOwnPass reports whether the services get the request as an application server does. That
// costs a second pass, so a call that rings phones does not have it.
func (c *CSCF) hasOwnPass(r *transaction.Request, call *serviceCall, s served) bool {
	st := c.core.State()
	if r.Recovered() { // the services may have changed since
		to, _ := st.Group(r.RecoveredBranch().To.Group)
		_, rang := c.dialogs.shard(r.Message.CallID()).terminatingSince(r.Message, c.legOf(r, Terminating))
		return to.ID == c.cfg.Group && !c.forPicker(r.RecoveredBranch().Message) || to.Kind == state.Voicemail && !rang
	}
	return call != nil && (call.decision.Target != "" || len(s.contacts) == 0)
}

// ring returns what sees the responses of the phones, whose dialogs have a leg. s may be nil.
func (s *serviceCall) ring(follow responseFunc, done func(int), leg uint64) responseFunc {
	if s == nil || s.decision.RingTime == 0 {
		return follow
	}
	s.follow, s.done = follow, done
	var rung time.Duration
	if s.Request.Recovered() {
		rung, _ = s.c.dialogs.shard(s.Invite.CallID()).terminatingSince(s.Invite, leg)
	}
	s.Ring(s.decision.RingTime - rung)
	return s.Response
}

// unreachable is in place of ring if no P-CSCF takes the request.
func (s *serviceCall) unreachable(follow responseFunc, done func(int)) {
	s.follow, s.done = follow, done
	s.Unreachable()
}

// Route implements service.Proxy.
func (s *serviceCall) Route(m *sipmsg.Message) (transaction.Target, bool) {
	g, ok := s.server, s.c.core.State().Served(s.server)
	if g == 0 {
		g, ok = s.c.placeCall(m)
	}
	return transaction.Target{Message: m, To: transaction.Peer{Group: g}}, ok
}

// Pass implements service.Proxy.
func (s *serviceCall) Pass(t *transaction.Target, m *sipmsg.Message) transaction.Verdict {
	return s.follow(s.Request, t, m)
}

// Refuse implements service.Proxy.
func (s *serviceCall) Refuse(status int) {
	s.Request.Reply(status, "", nil)
	s.done(status)
}

// terminatingSince returns the age of a request's set, also from a predecessor; false if that
// has no terminating half.
func (l *dialogs) terminatingSince(m *sipmsg.Message, leg uint64) (time.Duration, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e := l.sets[setKey(m.CallID(), m.FromTag(), leg)]; e != nil && e.Halves.Term != "" {
		return time.Since(e.Started), true
	}
	return 0, false
}

// releaseCallee takes the callee out of a call that the mailbox has answered: the user is not
// busy, and the call does not end with the user. mu is held.
func (l *dialogs) releaseCallee(e *dialogSet) {
	if e.Callee == "" || e.Answerer != service.RetrievalURI(l.c.cfg.Domain) {
		return
	}
	if impi, _ := l.c.core.State().PrivateIdentity(e.Answerer); impi == e.Callee {
		return
	}
	l.table.rung.move(e.rings(), "")
	l.indexContacts(e, -1)
	e.Callee, e.CalleeExternal, e.PCSCF.Term = "", false, 0
	e.CalleeCredential = state.Credential{}
	l.indexContacts(e, 1)
}
