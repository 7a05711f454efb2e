package scscf

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/nexthop"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service"
	"bellwether/cscf/service/notifier/document"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
)

// The P-CSCF judges a user's networks, since only it knows where a packet comes from. It serves no
// binding outside them, so a contact that stays here because a query has failed is harmless.

// checkNetworks refuses an authenticated REGISTER that is not known to come from its user's networks.
func (c *CSCF) checkNetworks(m *sipmsg.Message, impi string, list []wish) *refusal {
	if source, outside := private.Outside(m); outside {
		return registration.RefuseOutside(source)
	}
	if c.core.State().Caller(impi).Networks == "" || registration.OnlyEmergency(list) || c.tokenIn(m.Top(sipmsg.Path)).Mode == token.Binding {
		return nil
	}
	return refuse(403, sipmsg.NetworkNotAllowed, "the user has a list of networks, and the P-CSCF of another core does not say where the phone is")
}

// confine ends the registrations from outside the networks that some users have got. It blocks.
func (c *CSCF) confine(callers []state.Caller) {
	var users errgroup.Group
	users.SetLimit(revokeWidth)
	for _, caller := range callers {
		if c.users.holds(caller.IMPI) && !c.stopped.Load() && !c.assignedElsewhere(caller.IMPI) {
			users.Go(func() error {
				c.users.removeOutside(caller.IMPI, c.unbindOutside(caller))
				return nil
			})
		}
	}
	_ = users.Wait() // none fails
}

// unbindOutside ends the bindings of a user that are outside the networks, and returns their contacts.
func (c *CSCF) unbindOutside(caller state.Caller) (gone []contact) {
	ctx, cancel := context.WithTimeout(context.Background(), nexthop.Patience)
	defer cancel()
	c.users.mu.RLock()
	u := c.users.user(caller.IMPI)
	c.users.mu.RUnlock()
	for _, a := range registration.Normal(u.Contacts) {
		t := c.tokenIn(a.Path[0])
		if t.Mode != token.Binding {
			gone = append(gone, a)
			continue
		}
		outside, err := role.Ask(ctx, c.cfg.Query.To(t.Group), service.UnbindOutsideQuery, service.Confinement{Binding: t.Binding, Networks: caller.Networks})
		if err != nil {
			c.log.Warn("check a binding against its user's networks", "user", u.IMPI, "err", err)
		}
		if outside {
			gone = append(gone, a)
		}
	}
	return gone
}

// removeOutside removes some contacts of a user, unless a REGISTER has set them since.
func (g *registrar) removeOutside(impi string, gone []contact) {
	g.mu.Lock()
	defer g.mu.Unlock()
	u := g.user(impi)
	before := u.Contacts
	kept := slices.DeleteFunc(slices.Clone(before), func(a contact) bool {
		return slices.ContainsFunc(gone, func(b contact) bool { return a.URI == b.URI && a.Since.Equal(b.Since) })
	})
	if len(kept) == len(before) || g.stopped {
		return
	}
	defer g.persist(impi, nil)
	u.Contacts = kept
	g.put(u)
	if len(kept) > 0 {
		g.c.contactsRemoved(u.Profile, before, kept)
	} else {
		g.announceRemoval(u, before, document.Rejected)
	}
}
