package scscf

import (
	"errors"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/service/pickup"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

func newNotifier(c *CSCF) *notifier.Notifier {
	return notifier.New(notifier.Config{
		Group: c.cfg.Group, Store: c.store, Users: watched{c},
		State: c.core.State, After: c.core.After, Do: c.cfg.Do, Query: c.cfg.Query,
		Mailboxes: watched{c}, MessageAccount: service.MessageAccount(c.cfg.Domain), Moved: c.watcherMoved,
		Credential: c.credentialOf,
		SeesCallers: func(w notifier.Watcher, identity string) bool {
			return pickup.Allowed(c.core.State(), c.cfg.Domain, w.Identity, identity)
		},
		Send: func(l *transaction.Layer, m *sipmsg.Message, done func(int)) {
			if to, err := c.next(m); err == nil {
				l.Send(m, to, done)
			} else {
				done(503)
			}
		},
	})
}

// serveNetwork answers m, the copy of r that is addressed to the network. sender is the
// asserted identity, and peer tells that a trusted peer sends on its own behalf.
func (c *CSCF) serveNetwork(r *transaction.Request, m *sipmsg.Message, sender string, peer bool) {
	u, _ := sipmsg.ParseURI(m.RequestURI())
	event, identities, users := notifier.EventOf(m), hss.Identities(u), watched{c}
	if event == notifier.SummaryEvent {
		c.serveSummary(r, m, sender)
		return
	}
	if event == "" || len(identities) == 0 {
		answerLocally(r)
		return
	}
	topic := notifier.Topic{Event: event, Identity: identities[len(identities)-1]}
	if users.IMPI(identities[0]) != "" {
		topic.Identity = identities[0]
	}
	w := notifier.Watcher{IMPI: users.IMPI(sender), Identity: sender}
	if w.IMPI != "" && w.IMPI != users.IMPI(topic.Identity) {
		peer = false // a B2BUA relays another subscriber's request
	}
	if peer && event == notifier.RegEvent {
		w.IMPI = ""
	}
	publishes := m.Method() == "PUBLISH"
	ownOnly := publishes || event == notifier.RegEvent && !peer
	switch {
	case !users.MayWatch(w, topic), ownOnly && !users.unbarred(w.IMPI, topic.Identity):
		c.counters.Inc("watcher_forbidden")
		r.Reply(403, "", nil)
	case publishes:
		c.notifier.Publish(r, w.IMPI)
	default:
		c.ifProvisioned(r, topic.Identity, func() { c.notifier.Subscribe(r, c.offer(r.Message, w, topic)) })
	}
}

// ifProvisioned calls then if an identity exists and is not barred, and else refuses the request.
func (c *CSCF) ifProvisioned(r *transaction.Request, identity string, then func()) {
	users := watched{c}
	if impi := users.IMPI(identity); impi != "" && !users.unbarred(impi, identity) {
		r.Reply(404, "", nil)
		return
	} else if impi != "" {
		then()
		return
	}
	hss.Await(r.Layer().Env().Post,
		func(reply func(hss.LocationInfoAnswer, error)) {
			c.cfg.HSS.LocationInfo(hss.LocationInfo{IMPU: identity}, reply)
		},
		func(_ hss.LocationInfoAnswer, err error) {
			switch {
			case err == nil, errors.Is(err, hss.ErrIdentityNotRegistered):
				then()
			case errors.Is(err, hss.ErrUserUnknown):
				r.Reply(404, "", nil)
			default:
				r.Reply(504, "", nil)
			}
		})
}

func (c *CSCF) offer(m *sipmsg.Message, w notifier.Watcher, topic notifier.Topic) notifier.Offer {
	m = m.Clone()
	c.recordRoute(m, notifierLeg)
	routes := slices.Collect(m.Elements(sipmsg.RecordRoute))
	pcscf := slices.IndexFunc(routes, func(route string) bool { return c.bindingIn(route) != 0 })
	addr, _ := c.core.State().ServiceAddr(c.cfg.Group)
	return notifier.Offer{
		Watcher: w, Topic: topic, Contact: routeFor(m, "<sip:"+addr.String()+">"), RecordRoute: routes, OwnRoutes: max(1, pcscf+1),
	}
}

// originatedHere reports whether a dialog-forming request has passed an S-CSCF of the cluster
// as that of a user.
func (c *CSCF) originatedHere(m *sipmsg.Message) bool {
	for route := range m.Elements(sipmsg.RecordRoute) {
		if t := c.tokenIn(route); t.Mode == token.Dialog && t.Binding == firstLeg {
			return true
		}
	}
	return false
}

// inSubscription answers a request inside a dialog of the notifier.
func (c *CSCF) inSubscription(r *transaction.Request, from state.Kind) {
	if r.Message.Method() != "SUBSCRIBE" {
		r.Reply(405, "", func(resp *sipmsg.Message) { resp.Set(sipmsg.Allow, "SUBSCRIBE") })
		return
	}
	sender, _ := asserted(r.Message)
	if c.notifier.Refresh(r, func(w notifier.Watcher) bool { return from != state.PCSCF || c.users.owns(w.IMPI, sender) }) {
		c.counters.Inc("watcher_forbidden")
	}
}
