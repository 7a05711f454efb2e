package ibcf

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/report/cdr"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
	"bellwether/cscf/ua/dialog"
)

// invite takes an initial INVITE from either side.
func (b *IBCF) invite(r *transaction.Request) {
	m, id := r.Message, requestID(r.Message)
	if home, joined := b.joins.home(m.CallID(), m.FromTag()); joined && r.From.Group != 0 {
		b.replace(r, home)
		return
	}
	for _, c := range b.calls.withCallID(m.CallID()) {
		if c.ID == id {
			b.resume(r, c)
			return
		}
	}
	c := &call{ID: id, CallID: strings.Clone(m.CallID())}
	in := c.add(b.callersLeg(r))
	switch {
	case r.Recovered(): // without its call
		r.Reply(500, "", nil)
	case oversized(m):
		r.ReplyStateless(513, "", nil)
	case in.Target == "" || in.RemoteTag == "":
		r.ReplyStateless(400, "Missing Contact or From Tag", nil)
	case r.From.Group == 0:
		c.Leg.ICID = cdr.NewICID()
		b.incoming(r, c)
	default:
		b.outgoing(r, c)
	}
}

// callersLeg is the leg that an initial INVITE begins.
func (b *IBCF) callersLeg(r *transaction.Request) leg {
	m := r.Message
	from, to := firstAddress(m, sipmsg.From), firstAddress(m, sipmsg.To)
	in := leg{Dialog: dialog.Dialog{
		From: nameAddr(to.Display, to.URI), LocalTag: requestID(m), To: nameAddr(from.Display, from.URI), RemoteTag: strings.Clone(m.FromTag()),
		CallID: strings.Clone(m.CallID()), Routes: dialog.RecordedRoutes(m),
	}}
	if r.From.Group != 0 {
		in.Party = b.callerOf(m)
	}
	in.refreshTarget(m)
	in.receiveInvite(r)
	return in
}

// outgoing takes a call from an S-CSCF.
func (b *IBCF) outgoing(r *transaction.Request, c *call) {
	m, caller := r.Message, servedUser(r.Message)
	if _, replaces := ua.ReplacesOf(m); replaces {
		r.Reply(481, reasonNotReplaced, nil)
		return
	}
	d, more := b.decide(m, caller)
	c.Callback = emergency.IsCallback(m)
	if c.More = more; len(d.Steps) == 0 {
		r.Reply(cmp.Or(d.Status, 404), d.Reason, nil)
		return
	}
	c.Number, c.Emergency, c.Attempts = d.Number, d.Emergency || emergency.Marked(m), b.trunkAttempts(d.Steps, m.Secure())
	if len(c.Attempts) == 0 && slices.ContainsFunc(d.Steps, b.starting) {
		r.Layer().Env().After(servingPoll, func() {
			if !r.Finished() {
				b.outgoing(r, c)
			}
		})
		return
	}
	if b.loops(c, m) || b.ringsAlready(r, c) {
		r.Reply(482, "", nil)
		return
	}
	if d.International {
		b.international.add(caller, time.Now())
	}
	c.Outside = nameAddr("", b.outsideURI(d.Number, d.Steps[0].Number, d.Steps[0].Domain))
	c.caller().Contact = c.Outside
	if !b.admitOutgoing(r, c, caller) {
		return
	}
	b.hunt(r, c).try()
}

// starting reports whether the first check of a step's trunk may yet find its addresses.
func (b *IBCF) starting(step dialplan.Step) bool {
	t, ok := b.env.State().Trunk(step.Trunk)
	return ok && b.runs(t.Name) && b.status(t).State == trunkstatus.Starting
}

// incoming takes a call from a trunk.
func (b *IBCF) incoming(r *transaction.Request, c *call) {
	m, flow := r.Message, r.From.Flow
	t, d := b.identify(m, flow)
	switch {
	case t == nil:
		r.ReplyStateless(403, "", nil)
		return
	case !d.rings():
		r.ReplyStateless(cmp.Or(d.Status, 404), d.Reason, nil)
		return
	case slices.ContainsFunc(b.calls.withCallID(c.CallID), func(other *call) bool {
		return other.caller().Trunk != "" && other.Number == d.Number && !other.ended()
	}):
		r.ReplyStateless(482, "", nil)
		return
	}
	c.Number, c.Emergency, c.Attempts, c.Outside = d.Number, d.Emergency, append(d.callbacks, coreAttempts(d.Steps)...), anonymousAddress
	c.Callback = len(d.callbacks) > 0
	if user := callingUser(m); !anonymous(m) && user != "" {
		c.Outside = nameAddr(firstAddress(m, sipmsg.From).Display, b.outsideURI(d.Caller, user, domainOf(t)))
	}
	c.Numbers = incomingNumbers(m, d.Number)
	in := c.caller()
	in.Trunk, in.Flow, in.Contact = t.Name, flow, b.contact(t, cmp.Or(t.User, d.Number, t.Name), flow)
	if !b.calls.add(c) {
		r.ReplyStateless(503, "", nil)
		return
	}
	if !b.seize(c, t, flow) {
		b.calls.remove(c)
		r.ReplyStateless(486, reasonTrunkLimit, nil)
		return
	}
	b.count(t.Name, func(s *status) { s.Incoming++ })
	if d.International {
		b.international.add("trunk "+t.Name, time.Now())
	}
	b.hunt(r, c).try()
}

// seize takes a channel of a trunk. An emergency call and its callback ignore the limit.
func (b *IBCF) seize(c *call, t *state.Trunk, flow sipmsg.Flow) bool {
	limit := t.MaxCalls
	if c.Emergency || c.Callback {
		limit = 0
	}
	return b.calls.seize(c, channel{t.Name, flow.Remote}, limit)
}

// incomingPlan is where a call from a trunk rings.
type incomingPlan struct {
	callbacks []attempt // before the steps
	dialplan.Decision
}

func (p incomingPlan) rings() bool { return len(p.callbacks)+len(p.Steps) > 0 }

// identify finds the trunk of an INVITE among those that have its source address, and the route.
func (b *IBCF) identify(m *sipmsg.Message, flow sipmsg.Flow) (best *state.Trunk, route incomingPlan) {
	st := b.env.State()
	u, _ := sipmsg.ParseURI(m.RequestURI())
	line, _ := u.Params.Value(lineParam)
	highest := -1
	for _, t := range st.Trunks() {
		if !b.runs(t.Name) || !st.FromTrunk(t, flow.Remote.Addr()) || !asSecure(flow.Transport, b.status(t).transport) {
			continue
		}
		d := b.incomingRoute(st, t, m)
		score := 0
		for _, match := range [...]bool{
			strings.EqualFold(line, t.Name), t.User != "" && u.User == t.User, slices.Contains(st.TrunkAddresses(t.Name), flow.Remote), d.rings(),
		} {
			if score *= 2; match {
				score++
			}
		}
		if score > highest {
			best, route, highest = t, d, score
		}
	}
	return best, route
}

// incomingRoute asks the dial plan. A provider that addresses a call to the registered Contact has
// the called number in another header. After a diversion that may not be a number of ours.
func (b *IBCF) incomingRoute(st *state.State, t *state.Trunk, m *sipmsg.Message) (d incomingPlan) {
	called := []string{userOf(m.RequestURI())}
	if called[0] == "" || called[0] == t.User {
		called = []string{userOf(firstAddress(m, sipmsg.PCalledPartyID).URI), userOf(firstAddress(m, sipmsg.To).URI), t.User}
	}
	if named := userIn(m, t.CalledHeader); named != "" {
		called = slices.Insert(called, 0, named)
	}
	calling := callingUser(m)
	if anonymous(m) {
		calling = ""
	}
	for _, user := range called {
		if user != "" && !d.rings() && d.Status != 403 {
			d.Decision = dialplan.Incoming(st, b.cfg.Home.Domain, t, user, calling, m.CallID())
			d.callbacks = b.callbackAttempts(st, t, d.Decision)
		}
	}
	d.Decision = reach.Closed(st, b.cfg.Home.Domain, d.Decision, time.Now())
	if site := b.cfg.Site; site != nil {
		d.Decision, _ = site.Trunks().Arrange(d.Decision)
	}
	return d
}

// userIn returns the user of a header's first address, or the header's bare number; else "".
func userIn(m *sipmsg.Message, header string) string {
	for line := range m.Named(header) {
		for element := range sipmsg.SplitElements(line) {
			if strings.Trim(element, "+0123456789") == "" {
				return element
			}
			a, _ := sipmsg.ParseNameAddr(element)
			return userOf(a.URI)
		}
	}
	return ""
}

// callingUser prefers From, which has the number that the caller presents, unless that is a name.
func callingUser(m *sipmsg.Message) string {
	from := userOf(firstAddress(m, sipmsg.From).URI)
	if from != "" && strings.Trim(from, "+0123456789") == "" {
		return from
	}
	return cmp.Or(userOf(firstAddress(m, sipmsg.PAssertedIdentity).URI), from)
}

// outsideURI names an outside party so that a phone can call back, but never as a subscriber.
func (b *IBCF) outsideURI(number, user, host string) string {
	st := b.env.State()
	if reach.IsCode(dialplan.Dialled(sipmsg.URI{User: cmp.Or(number, user)})) { // a call back would dial it
		number, user = "", ""
	}
	var uris []string
	if number != "" {
		uris = append(uris, sipURI(number, b.cfg.Home.Domain))
	}
	if user = cmp.Or(number, user, "unknown"); host != "" {
		uris = append(uris, sipURI(user, host))
	}
	for _, uri := range uris {
		identity, valid := b.cfg.Home.Identity(st, uri)
		if _, subscriber := st.PrivateIdentity(identity); valid && !subscriber {
			return uri
		}
	}
	return sipURI(user, "trunk.invalid")
}
