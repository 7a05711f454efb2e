package scscf

import (
	"cmp"
	"context"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/nexthop"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service"
	"bellwether/cscf/service/pickup"
	"bellwether/cscf/service/release"
	"bellwether/cscf/service/replace"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// The first S-CSCF of an INVITE with Replaces asks all for the dialog, and makes the party that
// stays its sealed target. So the way does not change behind an application server.

const (
	// replaceTimeout is how long the S-CSCFs have to find a dialog: longer than a failover.
	replaceTimeout = 5 * time.Second
	cancelPoll     = 10 * time.Millisecond
)

// The Binding of a sealed target that is no phone.
var bindings = map[replace.Kind]uint64{replace.Trunk: token.Trunks, replace.Media: token.Trunks + 1, replace.Beyond: token.Trunks + 2}

func replacesDialog(m *sipmsg.Message) bool {
	return m.Method() == "INVITE" && service.ReplacesDialog(m)
}

// findReplaced calls next, maybe later, unless it answers an INVITE with Replaces. m is the copy of r that goes on.
func (c *CSCF) findReplaced(r *transaction.Request, m *sipmsg.Message, sender replace.Names, next func()) {
	if !replacesDialog(m) || r.Recovered() {
		next()
		return
	}
	c.order(r, replace.OfInvite(m, sender), func(f replace.Finding) {
		written, _ := cutTarget(m.RequestURI())
		if _, ring := c.gateway(); f.Verdict == replace.Unknown && ring && !slices.Contains(sender, replace.Gateway) {
			f = replace.Finding{Verdict: replace.Allowed, Kind: replace.Beyond} // the ring decides
		}
		switch {
		case f.Verdict == replace.Unknown, f.Kind == replace.Beyond && slices.Contains(sender, replace.Gateway):
			r.Reply(481, "", nil)
		case f.Verdict == replace.Pickup && len(sender) > 0 && sender[0] != replace.Gateway:
			picker, _ := asserted(m)
			c.servePickup(r, m, pickup.OfReplaces(c.core.State(), c.cfg.Domain, picker, f.Identity, m))
		case f.Verdict != replace.Allowed:
			r.Reply(403, "", nil)
		default:
			uri := withSchemeOf(written, c.sipURI(cmp.Or(f.Identity, written)))
			m.SetRequestURI(withTarget(uri, c.targets.seal(targetOf(f), time.Now())))
			next()
		}
	})
}

func targetOf(f replace.Finding) target {
	return target{party{Binding: cmp.Or(bindings[f.Kind], f.Binding), Public: !f.Withheld}, f.Identity}
}

// toReplaced sends an INVITE to the target of findReplaced, and reports whether m has one. user is
// the served user, if any; half and impi are those of follow.
func (c *CSCF) toReplaced(r *transaction.Request, m *sipmsg.Message, user, half, impi string) bool {
	t, sealed := c.targets.open(m.RequestURI(), time.Now())
	if !sealed && !r.Recovered() || !replacesDialog(m) {
		return false
	}
	m.Remove(sipmsg.Route)
	m.Remove(sipmsg.PServedUser)
	follow, done, ok := c.follow(r, m, half, impi)
	if !ok {
		return true
	}
	uri, _ := cutTarget(m.RequestURI())
	switch t.Binding {
	case bindings[replace.Trunk]:
		if c.routeToIBCF(m); user != "" {
			m.Set(sipmsg.PServedUser, "<"+user+">")
		}
		c.send(r, m, state.PCSCF, follow, done)
	case bindings[replace.Media]:
		if call := c.newServiceCall(r, m, service.User{}, service.Decision{Target: uri}); call != nil {
			call.send(follow, done)
		} else {
			r.Reply(481, "", nil)
			done(481)
		}
	case bindings[replace.Beyond]:
		m.SetRequestURI(uri)
		g, _ := c.gateway()
		r.Forward(transaction.Forward{Groups: [][]transaction.Target{{{Message: m, To: transaction.Peer{Group: g}}}}, Response: follow})
		done(483)
	default:
		c.send(r, m, state.ICSCF, c.endingReplaced(follow), done)
	}
	return true
}

// endingReplaced sees to the end of the dialog that a phone replaces.
func (c *CSCF) endingReplaced(next responseFunc) responseFunc {
	return func(r *transaction.Request, t *transaction.Target, resp *sipmsg.Message) transaction.Verdict {
		if resp.Status()/100 == 2 && !r.Finished() {
			o := replace.Answered(r.Message)
			r.Layer().Env().After(replace.ByeTimeout, func() { go c.askReplace(o) })
		}
		return next(r, t, resp)
	}
}

// gateway returns a group that leads to the ring beside the cluster.
func (c *CSCF) gateway() (state.GroupID, bool) {
	for g := range c.core.State().Groups() {
		if g.Kind == state.PN && g.Serving != "" {
			return g.ID, true
		}
	}
	return 0, false
}

// replacesFromRing serves the first pass of a ring's INVITE with Replaces, and reports whether r is one.
func (c *CSCF) replacesFromRing(r *transaction.Request) bool {
	if !replacesDialog(r.Message) || c.hasTransit(r.Message) || !nexthop.FromRing(r.Message, c.core.State(), c.cfg.Sealer) {
		return false
	}
	m := r.Message.Clone()
	m.Remove(sipmsg.Route)
	c.findReplaced(r, m, replace.Names{replace.Gateway}, func() {
		if caller, _ := asserted(m); !c.toReplaced(r, m, caller, transit, "") {
			c.recordRoute(m, transitLeg)
			c.send(r, m, state.ICSCF, c.transitResponse, func(int) {})
		}
	})
	return true
}

// order calls then in the request's shard, unless the request has ended.
func (c *CSCF) order(r *transaction.Request, o replace.Order, then func(replace.Finding)) {
	post := r.Layer().Env().Post
	go func() {
		f := c.askReplace(o)
		post(func() {
			if !r.Finished() {
				then(f)
			}
		})
	}()
}

// askReplace asks the other groups only if this one cannot decide. It blocks.
func (c *CSCF) askReplace(o replace.Order) replace.Finding {
	ctx, cancel := context.WithTimeout(context.Background(), replaceTimeout)
	defer cancel()
	found, _ := c.respondReplace(ctx, o) // a group that is deposed sends nothing
	if found.Verdict.Final() || c.cfg.Query == nil {
		return found
	}
	var others []state.GroupID
	for g := range c.core.State().Groups() {
		if g.Kind == state.SCSCF && g.ID != c.cfg.Group {
			others = append(others, g.ID)
		}
	}
	findings := make(chan replace.Finding, len(others))
	for _, g := range others {
		go func() {
			f, err := role.Ask(ctx, c.cfg.Query.To(g), replace.Query, o)
			if err != nil {
				f = replace.Finding{}
			}
			findings <- f
		}()
	}
	for range others {
		if found = found.Or(<-findings); found.Verdict.Final() {
			break
		}
	}
	return found
}

// respondReplace returns when what the order has changed is stored, or its call has ended.
func (c *CSCF) respondReplace(ctx context.Context, o replace.Order) (replace.Finding, error) {
	l, stored := c.dialogs.shard(o.Dialog.CallID), make(chan error, 1)
	f, changed := l.replace(o, time.Now(), func(err error) { stored <- err })
	if !changed {
		return f, nil
	}
	select {
	case err := <-stored:
		if err != nil {
			return f, err
		}
	case <-ctx.Done():
		return f, ctx.Err()
	}
	for end := time.Now().Add(replace.CancelTimeout); o.Cancel && l.pending(hashOf(o.Dialog.CallID, o.Dialog.FromTag)) && time.Now().Before(end); {
		time.Sleep(cancelPoll)
	}
	return f, nil
}

// pending reports whether the set k has a session.
func (l *dialogs) pending(k hash) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.sets[k]
	return e != nil && !e.Halves.empty()
}

// replace carries an order out. If it has changed a set, stored is called once, on any goroutine.
func (l *dialogs) replace(o replace.Order, now time.Time, stored func(error)) (found replace.Finding, changed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, dialled := range []bool{true, false} {
		caller, callee := o.Dialog.FromTag, o.Dialog.ToTag
		if !dialled {
			caller, callee = callee, caller
		}
		for _, k := range l.allLegs(hashOf(o.Dialog.CallID, caller)) {
			e := l.sets[k]
			d := e.find(hashOf("", callee))
			switch found = found.Or(l.judge(o, e, d, dialled, now)); {
			case found.Verdict == replace.Allowed && o.Refer && !o.Cancel:
				d.Referral = o.Referral(d.Referral, now)
				l.settle(k, e, now, keeping{safe: stored})
				return found, true
			case o.Ends(found.Verdict):
				e.Open = now.Add(lingerLife) // a successor may get the REFER again
				l.release(k, e, release.Transferred, now, stored)
				return found, true
			case found.Verdict.Final():
				return found, false
			}
		}
	}
	return found, false
}

// judge returns what a set says of an order. d is nil if the set lacks the callee's tag.
func (l *dialogs) judge(o replace.Order, e *dialogSet, d *dialog, dialled bool, now time.Time) replace.Finding {
	var known replace.Dialog
	var f replace.Finding
	switch {
	case dialled && (e.Cause == release.Transferred || e.Answered.IsZero() && e.Halves.Orig != ""):
		known, f = replace.Dialog{Early: true, Dialled: true}, replace.Finding{Identity: e.Called, Withheld: e.Masked}
		if e.Owner != "" {
			known.Replaced = l.c.namesOf(e.By)
		}
	case !dialled && e.Answered.IsZero() && e.rings() != "":
		known, f = replace.Dialog{Early: true}, replace.Finding{Identity: e.Callee}
	case d == nil || !d.Confirmed:
		return f
	default:
		replaced := l.partyAt(e, d, !dialled)
		f = l.partyAt(e, d, dialled)
		known = replace.Dialog{Replaced: l.c.namesAt(replaced), Peer: l.c.namesAt(f), Dialled: dialled, Referral: d.Referral}
		if here := dialled && e.Owner != "" || !dialled && e.Halves.Term != "" && e.Callee != ""; replaced.Kind == replace.Phone && !here {
			return replace.Finding{Verdict: replace.Forbidden} // unless that phone's set says otherwise
		}
		if f.Kind == replace.Media && dialled && o.Refer {
			f.Identity = e.Called // the service has no number
		}
	}
	if f.Verdict = o.Decide(known, now); !f.Verdict.Final() {
		return replace.Finding{Verdict: f.Verdict}
	}
	return f
}

// partyAt describes the caller or the callee of a confirmed dialog, by the last hop of the route to it.
func (l *dialogs) partyAt(e *dialogSet, d *dialog, callee bool) replace.Finding {
	f := replace.Finding{Identity: e.By, Withheld: e.Callee != "" && !e.UAC.Public}
	if callee {
		f = replace.Finding{Identity: e.Answerer, Withheld: e.Owner != "" && !e.UAS.Public}
	}
	for route := range sipmsg.SplitElements(e.endpoint(d, callee).Route) {
		t := l.c.tokenIn(route)
		switch g, _ := l.c.core.State().Group(t.Group); {
		case t.Mode == token.Binding && t.Binding == token.Trunks:
			f.Kind = replace.Trunk
		case t.Mode == token.Binding:
			f.Kind, f.Binding = replace.Phone, t.Binding
		case g.Kind == state.Voicemail:
			f.Kind = replace.Media
		case g.Kind == state.PN:
			f.Kind = replace.Beyond
		default:
			continue
		}
		break
	}
	return f
}

// namesAt returns none for the IBCF and the media server, which need no permission.
func (c *CSCF) namesAt(party replace.Finding) replace.Names {
	switch party.Kind {
	case replace.Phone:
		return c.namesOf(party.Identity)
	case replace.Beyond:
		return replace.Names{replace.Gateway}
	}
	return nil
}

func (c *CSCF) namesOf(identity string) replace.Names {
	return replace.Names{cmp.Or(c.subscriberOf(identity), identity)}
}

// recipient returns the names of whom a REFER is for.
func (l *dialogs) recipient(m *sipmsg.Message, now time.Time) replace.Names {
	own, _ := l.c.token(m)
	l.mu.Lock()
	defer l.mu.Unlock()
	if _, e, tag, fromCallee := l.of(m, own.Binding, now); e != nil && m.ToTag() != "" {
		if d := e.find(tag); d != nil && d.Confirmed {
			if party := l.partyAt(e, d, !fromCallee); party.Kind != replace.Other {
				return l.c.namesAt(party)
			}
		}
	}
	return replace.Names{replace.Anybody}
}
