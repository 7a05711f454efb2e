package scscf

import (
	"errors"
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/ifc"
	"bellwether/cscf/report/charging"
	"bellwether/cscf/routing/nexthop"
	"bellwether/cscf/routing/peering"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// dialogForming are the methods whose requests must come back through us.
func dialogForming(method string) bool {
	return method == "INVITE" || method == "SUBSCRIBE" || method == "REFER"
}

// originating serves a request of a user of ours (TS 24.229 §5.4.3.2). What a
// predecessor let in is not judged anew.
// An application server, which comes through an I-CSCF, may act for an unregistered user.
func (c *CSCF) originating(r *transaction.Request, from state.Kind) {
	m := r.Message.Clone()
	caller, ok := asserted(m)
	if from == state.ICSCF {
		caller, ok = c.network().Identity(c.core.State(), peering.ServedUser(m))
	}
	if !ok {
		r.Reply(403, "", nil)
		return
	}
	c.recordEarlyRefusal(r, caller)
	if from != state.PCSCF {
		c.fromOutside(m)
	}
	s, registered := c.users.find([]string{caller}, time.Now())
	if registered && c.ofFormerHolder(r.Message, s.profile) {
		s, registered = served{}, false
	}
	at := odi{User: caller, Case: ifc.Originating, Registered: registered}
	switch {
	case !registered && from == state.PCSCF && c.isEmergency(m) && c.servable(caller):
		sub, _ := c.core.State().SubscriptionByIdentity(caller)
		s.profile.IMPI = sub.IMPI
	case r.Recovered(), registered && !s.identity.Barred:
	case from == state.ICSCF && c.servable(caller):
		at.Case = ifc.OriginatingUnregistered
	default:
		r.Reply(403, "", nil)
		return
	}
	if registered || !c.isEmergency(m) {
		c.retarget(m, s.profile.IMPI, time.Now())
	}
	if from == state.PCSCF {
		reach.ShowCaller(c.core.State(), c.cfg.Domain, caller, m)
	}
	if second := alias(s.profile, s.identity); second != "" && from != state.ICSCF && single(m, sipmsg.PAssertedIdentity) {
		m.Add(sipmsg.PAssertedIdentity, "<"+second+">")
	}
	m.Remove(sipmsg.Route)
	if c.sms.IsAnswer(m) || posesAsCentre(m, from) {
		c.sms.Relay(r, caller)
		return
	}
	next := func() {
		if !c.applyCriteria(r, m, at, Originating, s.profile.IMPI) {
			c.routeOn(r, m, caller, caller, Originating, s.profile.IMPI)
		}
	}
	switch {
	case !replacesDialog(m):
		next()
	case from == state.PCSCF:
		c.findReplaced(r, m, c.namesOf(caller), next)
	default:
		c.findReplaced(r, m, nil, next)
	}
}

// routeOn sends m, the copy of r that has had its originating services, to its target.
// user is the served user, who may have diverted the caller. half and impi are those of follow.
func (c *CSCF) routeOn(r *transaction.Request, m *sipmsg.Message, caller, user, half, impi string) {
	if c.toReplaced(r, m, user, half, impi) || caller == user && c.takesSMS(r, m, caller) {
		return
	}
	if code := reach.DialledCode(c.core.State(), c.cfg.Domain, m); code != "" && caller == user && c.home(m.RequestURI()) && !reach.WithholdOnce(m, code) {
		c.applyCode(r, m, code, half, impi)
		return
	}
	c.addressText(m, user)
	if c.leavesCluster(m, user) {
		if reach.Withhold(c.core.State(), caller, m); half == transit && transaction.InLeg(m) {
			c.divertToTrunk(r, m)
			return
		}
		c.toTrunk(r, m, half, impi)
		return
	}
	if !c.home(m.RequestURI()) && !r.Recovered() {
		r.Reply(404, "", nil)
		return
	}
	if c.subscribesToMailbox(r, m, caller) || caller == user && c.pickUp(r, m, caller) {
		return
	}
	if addressedToNetwork(m) && !c.targetHasServer(m) {
		c.serveNetwork(r, m, caller, false)
		return
	}
	follow, done, ok := c.follow(r, m, half, impi)
	if !ok {
		return
	}
	if call := c.dialled(r, m, caller); call != nil {
		call.send(follow, done)
	} else {
		c.send(r, m, state.ICSCF, c.keepingText(m, caller, follow), done)
	}
}

// send forwards an initial request to a group of a kind; follow and done are those of CSCF.follow.
func (c *CSCF) send(r *transaction.Request, m *sipmsg.Message, kind state.Kind, follow responseFunc, done func(int)) {
	if m.Method() == "INVITE" && kind == state.ICSCF {
		hss.PinServer(m, c.core.State(), c.cfg.Domain)
	}
	nexthop.Send(r, nexthop.Hop{
		Message:  m,
		Route:    func(m *sipmsg.Message) (transaction.Peer, error) { return c.core.Route(kind, m) },
		Response: follow,
		Lost: func(err error) {
			c.log.Warn("route a request", "to", kind, "err", err)
			r.Reply(504, "", nil)
			done(ended(err, 504))
		},
	})
	if !r.Recovered() { // that may be finished because it was answered
		done(483)
	}
}

// ended is the status of a request that could not be sent on: a caller may have
// given up before.
func ended(err error, status int) int {
	if errors.Is(err, nexthop.ErrEnded) {
		return 487
	}
	return status
}

// asserted is the first identity that the P-CSCF asserts.
func asserted(m *sipmsg.Message) (aor string, ok bool) {
	for v := range m.Elements(sipmsg.PAssertedIdentity) {
		if a, err := sipmsg.ParseNameAddr(v); err == nil {
			return hss.Identity(a.URI)
		}
		break
	}
	return "", false
}

// home reports whether a Request-URI is for the home network to resolve: its
// domain, or any telephone number.
func (c *CSCF) home(uri string) bool {
	u, err := sipmsg.ParseURI(uri)
	if err != nil {
		return false
	}
	return u.Scheme == "tel" || strings.EqualFold(strings.TrimSuffix(u.Host, "."), c.cfg.Domain)
}

// alias is the identity of the other scheme that is asserted beside id
// (TS 24.229 §5.4.3.2 step 4a): a tel URI beside a SIP URI and the reverse.
func alias(p hss.Profile, id state.Identity) string {
	isTel := strings.HasPrefix(id.URI, "tel:")
	for _, other := range p.Associated(id.Set) {
		if strings.HasPrefix(other, "tel:") != isTel {
			return other
		}
	}
	return ""
}

func single(m *sipmsg.Message, h sipmsg.Header) bool {
	n := 0
	for range m.Elements(h) {
		n++
	}
	return n == 1
}

// terminating delivers a request to the phones of a user of ours (TS 24.229
// §5.4.3.3). What a predecessor let in is not judged anew.
func (c *CSCF) terminating(r *transaction.Request) {
	u, err := sipmsg.ParseURI(r.Message.RequestURI())
	if err != nil {
		r.Reply(400, "Malformed Request-URI", nil)
		return
	}
	identities := hss.Identities(u)
	m := r.Message.Clone()
	if msisdn := c.network().MSISDN(c.core.State(), u); msisdn != "" { // the I-CSCF has just fetched the profile
		identities = []string{msisdn}
		m.SetRequestURI(msisdn)
	}
	m.Remove(sipmsg.Route)
	if phone, ok := emergency.CallbackOf(m); ok { // past the application servers and the services
		c.deliver(r, m, c.calledBack(identities, phone), nil)
		return
	}
	s, _ := c.users.findCallee(identities, time.Now())
	c.terminate(r, m, c.terminatingAt(identities, s), s)
}

// deliver forks m, the copy of r that has had its terminating services, to the phones of
// a user. s is zero if the user is not registered; call is nil if no service follows the phones.
func (c *CSCF) deliver(r *transaction.Request, m *sipmsg.Message, s served, call *serviceCall) {
	switch {
	case r.Recovered():
	case addressedToNetwork(m):
		sender, _ := asserted(m)
		c.serveNetwork(r, m, sender, !c.originatedHere(m))
		return
	case len(s.contacts) == 0:
		nexthop.ToRing(r, m, c.core.State(), c.cfg.Sealer, 480)
		return
	case s.identity.Barred:
		r.Reply(404, "", nil)
		return
	case c.isBusy(m, s.profile.IMPI):
		r.Reply(486, "", nil)
		return
	case c.convertsToSMS(r, m, s):
		return
	}
	if s.contacts = c.recipients(m, s); len(s.contacts) == 0 && !r.Recovered() {
		answerLocally(r)
		return
	}
	called, _ := cutTarget(m.RequestURI())
	m.Set(sipmsg.PCalledPartyID, "<"+called+">")
	follow, done, ok := c.follow(r, m, Terminating, s.profile.IMPI)
	if !ok {
		return
	}
	leg := c.legOf(r, Terminating)
	nexthop.Until(r, func() error {
		if r.Recovered() { // its forks are those that were rung
			r.Forward(transaction.Forward{Decisive: c.deflects(m, s), Response: c.redirecting(s.identity.URI, call.ring(follow, done, leg))})
			return nil
		}
		groups, err := c.forks(m, s.contacts)
		if err != nil {
			return err
		}
		c.dialogs.shard(m.CallID()).through(setKey(m.CallID(), m.FromTag(), leg), Terminating, groups[0][0].To.Group, false)
		r.Forward(transaction.Forward{Groups: groups, Decisive: c.deflects(m, s), Response: c.redirecting(s.identity.URI, call.ring(follow, done, leg))})
		return nil
	}, func(err error) {
		c.log.Warn("route to a P-CSCF", "user", s.profile.IMPI, "err", err)
		if call != nil && !r.Finished() {
			call.unreachable(follow, done)
			return
		}
		r.Reply(480, "", nil)
		done(ended(err, 480))
	})
	if !r.Recovered() {
		done(483)
	}
}

// forks makes a target of each contact that can be reached: parallel among
// those of equal q, one group after the other from the highest q on (RFC 3261
// §16.6). The error says why there is none.
func (c *CSCF) forks(m *sipmsg.Message, contacts []contact) ([][]transaction.Target, error) {
	contacts = registration.LimitForking(m, newestFlows(c.targetContacts(m, contacts)))
	slices.SortStableFunc(contacts, func(a, b contact) int { return b.Q - a.Q })
	var groups [][]transaction.Target
	var failed error
	last := 0
	for _, a := range contacts {
		fork := m.Clone()
		fork.SetRequestURI(a.Target())
		fork.Set(sipmsg.Route, routeFor(m, strings.Join(a.Path, ", ")))
		if a.Q > contacts[len(contacts)-1].Q {
			nexthop.SetNoQueue(fork)
			service.MarkFallback(fork)
		}
		to, err := c.next(fork)
		if err != nil {
			failed = err
			continue
		}
		t := transaction.Target{Message: fork, To: to}
		if len(groups) > 0 && a.Q == last {
			groups[len(groups)-1] = append(groups[len(groups)-1], t)
		} else {
			groups = append(groups, []transaction.Target{t})
		}
		last = a.Q
	}
	if len(groups) == 0 {
		return nil, failed
	}
	return groups, nil
}

// newestFlows leaves one flow of each phone that registered several, the newest:
// they lead to the same phone, which shall not ring twice (RFC 5626 §5.3 and
// §7). Where it is gone, the P-CSCF, which serves all phones of a user, takes the
// next.
func newestFlows(contacts []contact) []contact {
	return slices.DeleteFunc(slices.Clone(contacts), func(a contact) bool {
		return a.Outbound && slices.ContainsFunc(contacts, func(b contact) bool {
			return b.Outbound && b.Set == a.Set && b.Instance() == a.Instance() && b.Since.After(a.Since)
		})
	})
}

// follow takes part in the dialogs that a request may form: m, which goes on
// for r, comes back through us, and the dialogs are remembered. user is the IMPI
// of the user whom the half serves. The first function sees the responses, and
// holds back what makes a dialog until that is stored; the second forgets the
// request if it was refused before any came, with a status. It is false for one
// that was refused here.
func (c *CSCF) follow(r *transaction.Request, m *sipmsg.Message, half, user string) (
	response func(*transaction.Request, *transaction.Target, *sipmsg.Message) transaction.Verdict, done func(status int), ok bool,
) {
	if !dialogForming(m.Method()) {
		return passResponse, func(int) {}, true
	}
	if half == transit {
		c.recordRoute(m, transitLeg)
		return c.transitResponse, func(int) {}, true
	}
	var timer refresh
	if m.Method() == "INVITE" && !c.beginsEmergency(m, half) {
		if timer, ok = c.wishInterval(m); !ok {
			c.tooSmall(r)
			return nil, nil, false
		}
	}
	shard := c.dialogs.shard(m.CallID())
	begin := shard.begin
	if r.Recovered() {
		begin = shard.resume
	}
	leg, toPhones := c.legOf(r, half), half == Terminating
	if half == beforeMedia {
		half = Terminating
	}
	k, err := begin(m, leg, half, user, timer, time.Now())
	switch {
	case errors.Is(err, errMerged):
		r.Reply(482, "Call-ID and Tag in Use", nil)
		return nil, nil, false
	case errors.Is(err, errStranger):
		r.Reply(403, "", nil)
		return nil, nil, false
	case errors.Is(err, errAnswered):
		if r.Answered(); !r.Recovered() {
			return nil, nil, false
		}
	case err != nil:
		c.log.Debug("remember a dialog", "user", user, "err", err)
		r.Reply(503, "", func(resp *sipmsg.Message) { resp.Set(sipmsg.RetryAfter, "30") })
		return nil, nil, false
	}
	r.OnFinal(nil) // the set has the call record
	c.recordRoute(m, leg)
	if half == Originating {
		shard.noteDialled(k, r.Message, m)
		shard.through(k, half, r.From.Group, false)
	}
	asks := m.Method() == "INVITE" && err == nil
	concluded := func() {
		if asks {
			asks = false
			shard.concluded(k, half)
		}
	}
	response = func(r *transaction.Request, t *transaction.Target, m *sipmsg.Message) transaction.Verdict {
		if m.Status() >= 200 {
			concluded()
		}
		if m.Status() >= 300 && release.IsCause(r.CancelReason()) {
			m.Set(sipmsg.ReasonHeader, r.CancelReason()) // for the call record
		}
		if toPhones && t != nil && m.Status() >= 300 && leg != firstLeg {
			shard.memberRefused(k, m.Status(), r.CancelReason())
		}
		if toPhones && t != nil && m.Status() < 300 {
			shard.checkRecordRoute(m, t.To)
			shard.through(k, half, t.To.Group, m.Status() >= 200)
		}
		if _, method := m.CSeq(); method == "INVITE" && m.Status()/100 == 2 {
			shard.refreshed(k, timer.agreed(m), time.Now(), nil)
		}
		c.hold(r.Layer(), m, func(safe func(error)) bool { return shard.heard(k, half, m, time.Now(), safe) })
		return transaction.Pass
	}
	return response, func(status int) {
		if r.Finished() {
			concluded()
			shard.dropped(k, half, status, time.Now())
		}
	}, true
}

// inside takes a request inside a dialog. What comes from a P-CSCF shows whose
// phone it is: a user of ours who is no party of the dialog is a stranger,
// whatever From says. Nobody behind us learns it: who calls may be hidden.
func (c *CSCF) inside(m *sipmsg.Message, from state.Kind, leg uint64) (hash, error) {
	if leg == transitLeg && from != state.PCSCF {
		return hash{}, nil
	}
	sender := ""
	if from == state.PCSCF {
		sender, _ = asserted(m)
		m.Remove(sipmsg.PAssertedIdentity)
	}
	return c.dialogs.shard(m.CallID()).inside(m, leg, sender, time.Now())
}

// inDialog relays a request along its route set (RFC 3261 §16.4, §16.12).
func (c *CSCF) inDialog(r *transaction.Request, from state.Kind) {
	m := r.Message.Clone()
	own, _ := c.token(m)
	if own.Binding == notifierLeg {
		c.inSubscription(r, from)
		return
	}
	popRoute(m)
	shard := c.dialogs.shard(m.CallID())
	k, err := c.inside(m, from, own.Binding)
	if err == nil && shard.crossesRelease(m, own.Binding) {
		r.Reply(200, "", nil)
		return
	}
	watch := passResponse
	if err == nil && m.Method() == "BYE" && shard.goesToTrunk(m, own.Binding) {
		watch = c.ensureRelease(r.Layer(), m)
	}
	switch {
	case errors.Is(err, errStranger), posesAsCentre(m, from):
		r.Reply(403, "", nil)
		return
	case err != nil:
		r.Reply(481, "", nil)
		return
	case !c.routable(m):
		r.Reply(404, "", nil) // the route set leads out of the trust domain: nowhere
		return
	}
	if m.Method() == "REFER" {
		var author string
		if sender, ok := asserted(r.Message); ok && from == state.PCSCF {
			author = sender
			m.Set(sipmsg.PServedUser, "<"+sender+">") // a ring has a dial plan of its own
		}
		charging.CompleteRefer(m, author, c.dialogs.transferorsDialog)
	}
	c.holdFinalNotify(r.Layer(), k, m)
	var timer refresh
	if method := m.Method(); (method == "INVITE" || method == "UPDATE") && !shard.inEmergency(k) {
		var ok bool
		if timer, ok = c.wishInterval(m); !ok {
			c.tooSmall(r)
			return
		}
		shard.asks(k, timer)
	}
	nexthop.Send(r, nexthop.Hop{
		Message:  m,
		Route:    c.next,
		Response: c.within(k, timer, watch),
		Lost: func(err error) {
			c.log.Warn("route a request inside a dialog", "err", err)
			r.Reply(504, "", nil)
		},
	})
}

// within sees the responses to a request inside a dialog: a session lasts from
// its refresh on. The answer to a BYE passes when the end of the call is stored,
// that to a refresh when the new end of the session is: a successor that knew the
// old one only would end a call. A far end that knows nothing of the call has left
// it: most often by this very BYE, whose answer went down with a connection or a
// server, so that it had to be repeated; over TCP a phone does not know a repeat.
// For who hangs up that is the end as well as a 200 (RFC 3261 §15.1.1), and is told
// as one.
func (c *CSCF) within(k hash, timer refresh, watch responseFunc) func(*transaction.Request, *transaction.Target, *sipmsg.Message) transaction.Verdict {
	return func(r *transaction.Request, t *transaction.Target, m *sipmsg.Message) transaction.Verdict {
		shard := c.dialogs.shard(r.Message.CallID())
		if watch(r, t, m); !r.Finished() {
			shard.refreshRemoteTarget(r.Message, m, time.Now())
		}
		if reach.Redirects(m) { // a phone might dial it
			m.Remove(sipmsg.Contact)
		}
		switch _, method := m.CSeq(); {
		case method == "BYE" && m.Status() >= 200:
			shard.byeAnswered(k, m)
			c.hold(r.Layer(), m, func(safe func(error)) bool { return shard.stored(k, time.Now(), safe) })
			if m.Status() == 481 {
				r.Pass(r.Message.Response(200, "", ""))
				return transaction.Hold
			}
		case endsReferral(m):
			shard.endReferral(k, time.Now())
		case (method == "INVITE" || method == "UPDATE") && m.Status()/100 == 2:
			interval := timer.agreed(m)
			c.hold(r.Layer(), m, func(safe func(error)) bool { return shard.refreshed(k, interval, time.Now(), safe) })
		}
		return transaction.Pass
	}
}

// next gives the hop that the top Route names, or else the Request-URI:
// another S-CSCF, the P-CSCF of a phone, or a trusted peer.
func (c *CSCF) next(m *sipmsg.Message) (transaction.Peer, error) {
	t, ok := c.token(m)
	if !ok {
		return c.peers.NextHop(c.core.State(), c.cfg.Group, m)
	}
	kind := state.SCSCF
	if t.Mode == token.Binding {
		kind = state.PCSCF
	}
	return c.core.Route(kind, m)
}

// routable reports whether next may find a hop, now or in a moment.
func (c *CSCF) routable(m *sipmsg.Message) bool {
	if _, ours := c.token(m); ours {
		return true
	}
	_, err := c.next(m)
	return err == nil || errors.Is(err, peering.ErrResolving)
}
