package deadend

import (
	"cmp"
	"slices"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/reach"
	"bellwether/cscf/sipmsg"
)

// maxVisits bounds the identities that the calls to one number pass. Beyond it they count as reached.
const maxVisits = 5000

// walker follows the calls to one number after the other. Its methods return nil for a call that
// reaches somebody, and else the first fault on its way.
type walker struct {
	Facts
	platform
	weeks map[weekKey]week

	// These are of the current number.
	outcome    *outcome
	visits     int
	exceptions []state.Extension // see moment

	// These are of the current call.
	trunk  *state.Trunk
	moment moment
	member bool     // of the identity whose hours are asked for
	menus  []string // the attendants that it has entered, and in which it has found no fault
}

// check returns the outcome of a number; nil if it is no public one.
func (w *walker) check(number string) *outcome {
	trunks, routed := w.trunksOf(number)
	w.outcome, w.visits = &outcome{routed: routed}, 0
	w.visit(number)
	var first *fault
	var failsOpen, failsClosed, arrives bool
	for _, t := range trunks {
		d := dialplan.IncomingTo(w.State, w.domain, t, number)
		if !routed && !w.isPublic(number, d) {
			return w.checkOwnNumber(number)
		}
		w.trunk = t
		for _, share := range shares(d) {
			w.atAllTimes(func() {
				f := w.incoming(share)
				first, arrives = cmp.Or(first, f), arrives || f == nil
				failsClosed = failsClosed || f != nil && (w.moment.closed || f.afterHours)
				failsOpen = failsOpen || f != nil && !w.moment.closed && !f.afterHours
			})
		}
	}
	if first == nil {
		return w.outcome
	}
	dead := &api.DeadEnd{Number: number, Cause: first.cause, WhatToDo: first.remedy}
	switch {
	case !failsOpen && (arrives || first.afterHours):
		dead.When = "while closed"
	case !failsClosed && arrives && len(trunks) == 1:
		dead.When = "while open"
	case arrives:
		dead.When = "in some cases"
	}
	if first.key != "" {
		dead.When = strings.TrimSpace(dead.When + " after key " + first.key)
	}
	w.outcome.dead = dead
	return w.outcome
}

// checkOwnNumber is check for a number that is public only if a trunk shows it to callees, who may call
// back. Any route that takes it is checked as its own match.
func (w *walker) checkOwnNumber(number string) *outcome {
	trunks := w.State.Trunks()
	owner := slices.IndexFunc(trunks, func(t *state.Trunk) bool { return t.Number == number })
	takes := func(t *state.Trunk) bool {
		d := dialplan.IncomingTo(w.State, w.domain, t, number)
		return len(d.Steps) > 0 || d.Status == 403
	}
	if owner < 0 {
		return nil
	}
	w.visitRoutes(number, place{kind: inRoute, owner: number})
	if !slices.ContainsFunc(trunks, takes) {
		f := trunkWithoutRoute(trunks[owner])
		w.outcome.dead = &api.DeadEnd{Number: number, Cause: f.cause, WhatToDo: f.remedy}
	}
	return w.outcome
}

// shares returns a decision with each last step that chance can give it. The order of the other
// steps does not matter: all are tried, and only the last follows a user's forwarding and mailbox.
func shares(d dialplan.Decision) []dialplan.Decision {
	all, last := []dialplan.Decision{d}, len(d.Steps)-1
	for i := last - 1; i >= 0; i-- {
		a, b := d.Steps[i].Route, d.Steps[last].Route
		if a.Match != b.Match || a.Priority != b.Priority {
			break
		}
		other := d
		other.Steps = slices.Clone(d.Steps)
		other.Steps[i], other.Steps[last] = d.Steps[last], d.Steps[i]
		all = append(all, other)
	}
	return all
}

// trunksOf returns the trunks that the routes of a number name, and one for all others if a route
// takes their calls, or there is none. routed reports whether there is one.
func (w *walker) trunksOf(number string) (trunks []*state.Trunk, routed bool) {
	others := false
	for _, routes := range w.State.MatchRoutes(nil, true, number) {
		for _, r := range routes {
			own := r.Match == number
			if !own && (routed || !r.Subscribers) {
				continue
			}
			routed, others = routed || own, others || r.From == ""
			if t, ok := w.State.Trunk(r.From); ok && !slices.Contains(trunks, t) {
				trunks = append(trunks, t)
			}
		}
	}
	all := w.State.Trunks()
	if i := slices.IndexFunc(all, func(t *state.Trunk) bool { return !slices.Contains(trunks, t) }); i >= 0 && (others || trunks == nil) {
		trunks = append(trunks, all[i])
	}
	return trunks, routed
}

// isPublic reports whether a number without a route of its own is one that callers are meant to dial.
func (w *walker) isPublic(number string, d dialplan.Decision) bool {
	if !dialplan.IsPublic(number) {
		return false
	}
	if e, _ := w.State.Extension(number); e.Hours != nil {
		return true
	}
	if len(d.Steps) == 0 || !d.Steps[0].Route.Subscribers {
		return false
	}
	identity := d.Steps[0].Users[0]
	_, hasMenu := w.Menus[identity]
	return hasMenu || reach.Applies(w.State, identity) || w.State.LockedOut(identity)
}

// visit notes that the outcome depends on a user part.
func (w *walker) visit(user string) {
	if key := keyOf(user); user != "" && !slices.Contains(w.outcome.names, key) {
		w.outcome.names = append(w.outcome.names, key)
	}
}

func (w *walker) newCall() reach.Call {
	return reach.Call{State: w.State, Domain: w.domain, ClosedIf: w.isClosed}
}

// incoming follows a decision as the IBCF does.
func (w *walker) incoming(d dialplan.Decision) *fault {
	c, from := w.newCall(), place{kind: inRoute, owner: d.Number}
	w.member, w.menus = false, w.menus[:0]
	unrouted := w.visitRoutes(d.Number, from)
	d = c.ApplyHours(d)
	if w.Network.Decide != nil {
		sites := w.sites
		sites.Self = sites.Trunks[w.trunk.Name].PN
		var withheld []dialplan.Step
		if d, withheld = sites.Arrange(d); len(d.Steps) == 0 && len(withheld) > 0 {
			return notShared(from, withheld[0].Trunk)
		}
	}
	switch {
	case slices.ContainsFunc(d.Steps, func(s dialplan.Step) bool { return s.Trunk != "" }):
		w.outcome.outgoing = true
		return nil
	case d.Reason == dialplan.ReasonClass && dialplan.IsPublic(d.Number):
		w.outcome.outgoing = true
		return trunkLacksClass(from, w.trunk.Name, d.Needs)
	case d.Status == 403:
		w.outcome.outgoing = true
		return nil
	case len(d.Steps) == 0:
		return unrouted
	case len(d.Steps) > 1 || len(d.Steps[0].Users) != 1:
		return w.follow(c, c.RoutePlan(d.Number, d.Steps), from)
	}
	return w.enter(c, d.Steps[0].Users[0], from)
}

// visitRoutes notes whom the routes of a number name, and returns the fault of a call for which they have no step.
func (w *walker) visitRoutes(number string, from place) (f *fault) {
	for _, routes := range w.State.MatchRoutes(nil, true, number) {
		for _, r := range routes {
			switch {
			case r.Exact() && r.Match != number:
			case r.Trunk != "": // also if the class gives it no step now
				w.outcome.outgoing = true
			case r.Subscribers && !r.Exact() && r.Match == number: // it has no number but those of the subscribers
				return nil
			case r.Subscribers:
				w.visit(r.Rewrite(number))
				if r.Exact() {
					f = cmp.Or(f, from.leadsTo(r.Rewrite(number), reach.Gone))
				}
			case r.Mailbox != "" && w.State.Lapsed(r, r.Mailbox):
				w.visit(dialplan.UserOf(r.Mailbox))
				f = cmp.Or(f, from.leadsTo(mailboxOf(dialplan.UserOf(r.Mailbox)), reach.Lapsed))
			default:
				for _, identity := range r.Identities() {
					w.visit(dialplan.UserOf(identity))
				}
			}
		}
	}
	if f == nil {
		return noRoute(number)
	}
	return f
}

// enter follows a call to an identity.
func (w *walker) enter(c reach.Call, identity string, from place) *fault {
	user := dialplan.UserOf(identity)
	w.visit(user)
	w.visits++
	w.member = c.Member
	switch sub, _ := w.State.SubscriptionByIdentity(identity); {
	case w.visits > maxVisits:
		return nil
	case dialplan.IsFormer(identity):
		return from.leadsTo(user, reach.Lapsed)
	case sub.IMPI == "" && service.IsAnyMailbox(identity):
		return w.needMediaServer(from, user)
	case !c.Serves(identity):
		return from.leadsTo(user, reach.Gone)
	case slices.ContainsFunc(sub.Identities, func(id state.Identity) bool { return id.URI == identity && id.Barred }):
		return from.leadsTo(user, "is barred")
	}
	p := c.WayOf(identity)
	switch {
	case w.State.LockedOut(identity) && !w.State.UserServices(identity).Attendant:
		return w.followWithoutPhones(c, p, from)
	case p.Event == service.Busy: // do not disturb
		return nil
	case len(p.Steps) > 0 && reach.DialledMailbox(w.State, identity) != "":
		return w.follow(c, p, from)
	case len(p.Steps) > 0:
		return w.follow(c, p, w.placeOf(identity, p))
	}
	if e, _ := w.State.Extension(user); e.Hours != nil && w.isClosed(e) {
		f := from.leadsTo(user, "is closed")
		f.meant = true
		return f
	}
	return from.leadsTo(user, "takes no call of a group")
}

// followWithoutPhones is follow for a user who is locked out, and so is never busy, and never rings.
func (w *walker) followWithoutPhones(c reach.Call, p reach.Plan, from place) *fault {
	steps := p.Steps
	p.Steps = nil
	for _, s := range steps {
		s.Phones = false
		if len(s.Targets) > 0 && (s.On == 0 || s.On == service.Unreachable || p.Steps != nil) {
			p.Steps = append(p.Steps, s)
		}
	}
	if len(p.Steps) == 0 {
		return lockedOut(from, dialplan.UserOf(p.Identity))
	}
	return w.follow(c, p, w.placeOf(p.Identity, p))
}

// placeOf returns where the targets of an identity's plan are stored.
func (w *walker) placeOf(identity string, p reach.Plan) place {
	at := place{owner: dialplan.UserOf(identity)}
	switch {
	case p.Steps[0].Reason == reach.TimeOfDay:
		at.kind = inHours
	case dialplan.HasUser(w.State, identity):
		at.kind = inForwarding
	case dialplan.IsRouteGroup(w.State, identity):
		at.kind = inRoute
		w.visitRoutes(at.owner, at)
	case p.Name == "":
		at.kind = inRoom
	default:
		at.kind = inGroup
	}
	return at
}

// follow tries each step of a plan, whose targets are stored at a place.
func (w *walker) follow(c reach.Call, p reach.Plan, at place) (first *fault) {
	for _, s := range p.Steps {
		if s.Phones && w.State.UserServices(p.Identity).Attendant {
			return w.menu(p.Identity)
		}
		if s.Phones {
			return nil
		}
		for _, t := range s.Targets {
			f := w.target(c.After(p.Identity, s), p.Identity, t, at)
			if f == nil {
				return nil
			}
			if first == nil || first.meant && !f.meant {
				first = f
			}
		}
	}
	return first
}

// target follows a call that an identity sends on.
func (w *walker) target(c reach.Call, served string, t reach.Target, at place) *fault {
	w.visit(t.Name)
	w.visit(t.Decision.Number)
	w.visit(dialplan.UserOf(t.URI))
	if dialplan.IsPublic(t.Decision.Number) { // who gets an own number's calls depends on all users of its routes
		w.visitRoutes(t.Decision.Number, at)
	}
	name := t.Name
	if t.Kind == reach.Mailbox {
		name = mailboxOf(name)
	} else if t.Refusal != "" || t.Name != dialplan.UserOf(t.URI) || !dialplan.Exists(w.State, t.URI) {
		w.outcome.outgoing = true
	}
	switch {
	case dialplan.IsFormer(t.URI):
		return at.leadsTo(name, reach.Lapsed)
	case t.Refusal != "":
		return at.leadsTo(name, t.Refusal)
	case t.Kind == reach.Mailbox:
		return w.mailbox(t.URI, at)
	case t.Kind == reach.Room:
		return w.needMediaServer(at, name)
	case t.Kind == reach.Outside, dialplan.IsPublic(t.Name) && !c.Usable(t) && at.kind != inRoute:
		return w.outside(served, t, at)
	}
	return w.enter(c, t.URI, at)
}

// outside follows a call to a number that is not of the home domain.
func (w *walker) outside(served string, t reach.Target, at place) *fault {
	d := t.Decision
	if w.Network.Decide != nil {
		sites := w.sites
		sites.Self = sites.Trunks[w.trunk.Name].PN
		inRing, withheld := w.Network.Decide(w.State, sites, served, t.URI)
		_, isUser := w.State.PrivateIdentity(served) // whose call leaves at the PN of a phone, wherever that is
		switch {
		case inRing.Cluster:
			return nil
		case len(inRing.Steps) == 0 && len(withheld) > 0 && !isUser:
			return notShared(at, withheld[0].Trunk)
		}
	}
	if len(d.Steps) > 0 {
		return nil
	}
	return refused(at, t.Name, d)
}

// mailbox follows a call to the mailbox of an identity.
func (w *walker) mailbox(identity string, at place) *fault {
	identity = cmp.Or(hss.MailboxOf(w.State, identity), identity)
	user := dialplan.UserOf(identity)
	w.visit(user)
	switch has := w.State.UserServices(identity).Mailbox(); {
	case service.IsAnyMailbox(identity):
	case !has && dialplan.Exists(w.State, identity):
		return noMailbox(at, user)
	case !has:
		return at.leadsTo(mailboxOf(user), reach.Gone)
	case w.Full[identity]:
		return fullMailbox(at, user)
	}
	return w.needMediaServer(at, mailboxOf(user))
}

func (w *walker) needMediaServer(at place, target string) *fault {
	if w.mediaServer {
		return nil
	}
	return noMediaServer(at, target)
}

// menu follows each choice of an attendant: a caller needs the one that they want.
func (w *walker) menu(identity string) *fault {
	at := place{kind: inMenu, owner: dialplan.UserOf(identity)}
	if !w.mediaServer {
		return noMediaServer(at, "")
	}
	if slices.Contains(w.menus, identity) { // its choices have been followed, or will be
		return nil
	}
	entered := len(w.menus)
	w.menus = append(w.menus, identity)
	menu := w.Menus[identity]
	for _, choice := range menu.Choices {
		if f := w.choice(identity, choice, menu.Marks, at); f != nil {
			w.menus = w.menus[:entered]
			f.key, f.afterHours = choice.Key, f.afterHours || choice.Closed
			return f
		}
	}
	return nil
}

// choice follows a transfer, which is a new call, or a deposit.
func (w *walker) choice(attendant string, choice api.MenuChoice, marks state.Names, at place) *fault {
	name := choice.Target
	if strings.Contains(name, "@") {
		u, err := sipmsg.ParseURI("sip:" + strings.TrimPrefix(name, "sip:"))
		if err != nil || !strings.EqualFold(u.Host, w.domain) { // another system has it
			return nil
		}
		name = u.User
	}
	if service.IsAnyMailbox("sip:" + name + "@" + w.domain) {
		return nil
	}
	c := w.newCall()
	t := c.Chosen(attendant, state.Target(name), marks)
	if choice.Mailbox {
		lapsed := t.Refusal == reach.Lapsed
		t = c.Resolve(attendant, state.Target(state.MailboxPrefix+name))
		if lapsed {
			t.Refusal = reach.Lapsed
		}
	}
	return w.target(c, attendant, t, at)
}
