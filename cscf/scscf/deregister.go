package scscf

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"bellwether/cscf/hss"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/nexthop"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/service/notifier/document"
	"bellwether/cscf/service/notifier/mwi"
	"bellwether/cscf/service/release"
)

const unbindPause = 100 * time.Millisecond

var _ role.Responder = (*CSCF)(nil)

// Respond implements role.Responder. Besides a release.Query and the queries about subscriptions, it takes
// "deregister rejected IMPI" and "deregister deactivated IMPI", and replies with the decimal
// number of contacts removed, once that is durable.
func (c *CSCF) Respond(query []byte) ([]byte, error) {
	if release.IsQuery(query) {
		return release.Respond(query, c.dialogs.respondRelease)
	}
	text := string(query)
	if strings.HasPrefix(text, notifier.QueryPrefix) {
		return c.notifier.Respond(query)
	}
	if strings.HasPrefix(text, mwi.QueryPrefix) {
		return c.summaries.Respond(query)
	}
	if order, ok := strings.CutPrefix(text, pickupPrefix); ok {
		return c.respondPickup(order)
	}
	if args, ok := strings.CutPrefix(text, deactivatePrefix); ok {
		c.beforeRemoval(args)
		return nil, nil
	}
	for _, event := range []document.ContactEvent{document.Rejected, document.Deactivated} {
		if impi, ok := strings.CutPrefix(text, "deregister "+string(event)+" "); ok {
			removed, err := c.deregister(impi, event)
			if err != nil {
				return nil, fmt.Errorf("deregister %s: %w", impi, err)
			}
			return []byte(strconv.Itoa(removed)), nil
		}
	}
	return nil, errors.New("query an S-CSCF: unknown query")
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
		for t.Mode == token.Binding {
			_, err := c.cfg.Query(ctx, t.Group, fmt.Appendf(nil, "unbind %d", t.Binding))
			if err == nil {
				break
			}
			select {
			case <-time.After(unbindPause):
			case <-ctx.Done():
				c.log.Warn("remove a binding at the P-CSCF", "user", u.IMPI, "err", err)
				return
			}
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
	for _, id := range u.Profile.Identities {
		g.c.notifier.Deregistering(id.URI, event)
	}
	g.c.contactsRemoved(u.Profile, before, nil)
	g.deregistered(u, hss.AdministrativeDeregistration)
	g.c.counters.Inc("network_deregistration")
	return len(before)
}
