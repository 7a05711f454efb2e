package scscf

import (
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/ifc"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// An initial request passes the S-CSCF once more after each application server. Every pass
// evaluates the served user's criteria from where the last one stopped (TS 23.218 §5.2.3).

const (
	// reopenTimeout is how long a returned request waits, after a failover, for the
	// retransmission that opens its identifier again. It is longer than T2.
	reopenTimeout = 5 * time.Second
	reopenPause   = 100 * time.Millisecond
)

// applyCriteria sends m, the copy of r that goes on, to the next application server after a
// position. It reports false, and does nothing, if there is none. half and impi are those of
// CSCF.follow.
func (c *CSCF) applyCriteria(r *transaction.Request, m *sipmsg.Message, at odi, half, impi string) bool {
	var server string
	sent := r.RecoveredBranch()
	if r.Recovered() { // the criteria may have changed since
		ok := sent.Message != nil
		if ok {
			at, ok = c.openODI(sent.Message)
		}
		if !ok || at.Last || at.Transaction == 0 { // it was sent to no server
			return false
		}
		route, _ := sent.Message.TopRoute()
		server = route.URI
	} else {
		var criterion *ifc.Criterion
		if at, criterion = at.advance(hss.Criteria(c.core.State(), at.User), m); criterion == nil {
			return false
		}
		server = criterion.Server.Name
		if half == Originating && m.Method() == "INVITE" {
			at.set = setKey(m.CallID(), m.FromTag(), firstLeg)
		}
	}
	if follow, done, ok := c.follow(r, m, half, impi); ok {
		call := &serverCall{c: c, r: r, m: m, at: at, server: server, follow: follow, done: done, stop: func() {}}
		call.start(sent.To)
	}
	return true
}

// terminatingAt is the start of the criteria of a request's target, which has some identities.
// s is the registered user, if any.
func (c *CSCF) terminatingAt(identities []string, s served) odi {
	if s.identity.URI != "" {
		return odi{User: s.identity.URI, Case: ifc.TerminatingRegistered, Registered: true}
	}
	for _, identity := range identities {
		if c.servable(identity) || home.Absent(c.core.State(), identity) {
			return odi{User: identity, Case: ifc.TerminatingUnregistered}
		}
	}
	return odi{}
}

// targetHasServer reports whether a terminating criterion of a request's target matches. Such
// a server takes precedence over what the S-CSCF would answer itself.
func (c *CSCF) targetHasServer(m *sipmsg.Message) bool {
	st := c.core.State()
	u, _ := sipmsg.ParseURI(m.RequestURI())
	at := c.terminatingAt(hss.Identities(u), served{})
	impi, _ := st.PrivateIdentity(at.User)
	if _, at.Registered = st.Assignment(state.SCSCF, impi); at.Registered {
		at.Case = ifc.TerminatingRegistered
	}
	_, criterion := at.advance(hss.Criteria(st, at.User), m)
	return criterion != nil
}

// servable reports whether an identity is a PSI, or a subscriber's and not barred.
func (c *CSCF) servable(identity string) bool {
	st := c.core.State()
	sub, _ := st.SubscriptionByIdentity(identity)
	id, subscribed := hss.Profile{Identities: sub.Identities}.Identity(identity)
	return subscribed && !id.Barred || hss.IsPSI(st, identity)
}

// returnToSelf forwards m along the Route by which a server would return it.
func (c *CSCF) returnToSelf(r *transaction.Request, m *sipmsg.Message, at odi, response responseFunc) {
	m.Set(sipmsg.Route, c.sealODI(at, sipmsg.Flow{}))
	self := transaction.Target{Message: m, To: transaction.Peer{Group: c.cfg.Group, InProcess: true}}
	r.Forward(transaction.Forward{Groups: [][]transaction.Target{{self}}, Response: response})
}

// returned takes a request with an original dialog identifier: from an application server,
// or from returnToSelf.
func (c *CSCF) returned(r *transaction.Request) {
	at, ok := c.openODI(r.Message)
	switch {
	case !ok:
		c.counters.Inc("odi_forged")
		r.ReplyStateless(403, "Invalid Original Dialog Identifier", nil)
	case r.From.Group != 0, r.Recovered():
		c.resumeCriteria(r, at)
	default:
		c.useODI(r, at, reopenTimeout, func(open bool) {
			switch {
			case !open:
				c.counters.Inc("odi_replayed")
				r.ReplyStateless(403, "Original Dialog Identifier Expired", nil)
			case !r.Finished():
				if r.Message.Method() == "INVITE" {
					c.storeProgress(at)
				}
				c.resumeCriteria(r, at)
			}
		})
	}
}

// useODI reports whether an identifier is open. Just after a failover it waits for that.
func (c *CSCF) useODI(r *transaction.Request, at odi, wait time.Duration, then func(open bool)) {
	if open := c.odis.use(at); open || wait <= 0 || time.Since(c.began) > takeoverGrace {
		then(open)
		return
	}
	r.Layer().Env().After(reopenPause, func() { c.useODI(r, at, wait-reopenPause, then) })
}

// closeODI closes an identifier, but for some returns in the next 64*T1.
func (c *CSCF) closeODI(r *transaction.Request, at odi, returns int) {
	if c.odis.restrict(at, returns) {
		r.Layer().Env().After(lingerLife, func() { c.odis.restrict(at, 0) })
	}
}

// resumeCriteria goes on behind the position of a returned request. A new Request-URI ends
// the terminating criteria: the served user has diverted the call (TS 24.229 §5.4.3.3 step 3).
func (c *CSCF) resumeCriteria(r *transaction.Request, at odi) {
	m := r.Message.Clone()
	m.Remove(sipmsg.Route)
	c.fromOutside(m)
	if at.set != (hash{}) {
		c.dialogs.returnedEmergency(at.set, m)
	}
	u, _ := sipmsg.ParseURI(m.RequestURI())
	if c.toMedia(r, m, u) {
		return
	}
	identities := hss.Identities(u)
	if at.terminating() && !slices.Contains(identities, at.User) {
		at = odi{User: at.User, Case: ifc.OriginatingCDIV, Registered: at.Registered}
	}
	switch {
	case at.terminating():
		s, _ := c.users.findCallee(identities, time.Now())
		c.terminate(r, m, at, s)
	case !c.applyCriteria(r, m, at, transit, ""):
		caller, _ := asserted(m)
		c.routeOn(r, m, caller, at.User, transit, "")
	}
}

// terminate gives a request to what comes next for the callee: a server, the services, or the phones.
func (c *CSCF) terminate(r *transaction.Request, m *sipmsg.Message, at odi, s served) {
	s.contacts = registration.Eligible(m, s.contacts)
	barred := s.identity.Barred && !r.Recovered()
	if at.Last || barred {
		c.deliver(r, m, s, nil)
	} else if !c.applyCriteria(r, m, at, transit, "") {
		c.applyServices(r, m, at, s)
	}
}

// fromOutside does to the initial request of a trusted peer what our P-CSCF does to a phone's.
func (c *CSCF) fromOutside(m *sipmsg.Message) {
	m.Remove(sipmsg.PServedUser)
	m.SetRequestURI(c.network().Target(c.core.State(), m.RequestURI()))
}
