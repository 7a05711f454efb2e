package scscf

import (
	"context"
	"slices"

	"bellwether/cscf/hss"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/nexthop"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service"
	"bellwether/cscf/service/notifier/document"
	"bellwether/cscf/service/pickup"
	"bellwether/cscf/service/release"
	"bellwether/cscf/service/replace"
)

var _ role.Responder = (*CSCF)(nil)

// Queries implements role.Responder.
func (c *CSCF) Queries() role.Handlers {
	return slices.Concat(c.notifier.Queries(), c.summaries.Queries(), role.Handlers{
		role.Handle(release.CallsQuery, c.dialogs.respondRelease),
		role.Handle(pickup.Query, c.respondPickup),
		role.Handle(replace.Query, c.respondReplace),
		role.Handle(service.DeactivateQuery, c.beforeRemoval),
		role.Handle(service.ReregisterQuery, c.reregisterLeaving),
		role.Handle(service.DeregisterQuery, func(_ context.Context, d service.Deregistration) (int, error) {
			if event := document.ContactEvent(d.Event); event == document.Rejected || event == document.Deactivated {
				return c.deregister(d.IMPI, event)
			}
			return 0, role.ErrUnknownQuery
		}),
	})
}

// deregister is network-initiated de-registration (TS 24.229 §5.4.1.5). It blocks.
//
// The bindings end first, so that a phone that registers again upon the NOTIFY keeps its new
// one. The P-CSCF still delivers that NOTIFY, as it does any request inside a dialog.
func (c *CSCF) deregister(impi string, event document.ContactEvent) (removed int, err error) {
	c.users.mu.RLock()
	u := c.users.user(impi)
	c.users.mu.RUnlock()
	if !c.movedAway(u) {
		c.unbind(u)
	}
	durable := make(chan error, 1)
	removed = c.users.removeAll(impi, event, func(err error) { durable <- err })
	return removed, <-durable
}

// unbind ends a user's bindings at our P-CSCFs. A binding that stays, at a P-CSCF that is down
// or of an earlier release, gets no service and expires.
func (c *CSCF) unbind(u *user) {
	ctx, cancel := context.WithTimeout(context.Background(), nexthop.Patience)
	defer cancel()
	for _, a := range u.Contacts {
		t := c.tokenIn(a.Path[0])
		if t.Mode != token.Binding || c.cfg.Query == nil {
			continue
		}
		if _, err := role.Ask(ctx, c.cfg.Query.To(t.Group), service.UnbindQuery, t.Binding); err != nil {
			c.log.Warn("remove a binding at the P-CSCF", "user", u.IMPI, "err", err)
		}
	}
}

// removeAll removes the contacts of a user and returns their number. Contacts that a move has
// left behind are removed without telling anybody, and are not counted.
func (g *registrar) removeAll(impi string, event document.ContactEvent, durable func(error)) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	defer g.persist(impi, durable)
	u := g.user(impi)
	before, moved := u.Contacts, g.c.movedAway(u)
	if len(before) == 0 {
		return 0
	}
	u.Contacts = nil
	if g.put(u); moved {
		return 0
	}
	g.announceRemoval(u, before, event)
	return len(before)
}

// announceRemoval tells watchers, application servers and the HSS that the network has removed all
// contacts of a user. mu is held.
func (g *registrar) announceRemoval(u *user, before []contact, event document.ContactEvent) {
	for _, id := range u.Profile.Identities {
		g.c.notifier.Deregistering(id.URI, event)
	}
	g.c.contactsRemoved(u.Profile, before, nil)
	g.deregistered(u, hss.AdministrativeDeregistration)
	g.c.counters.Inc("network_deregistration")
}
