package scscf

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/nexthop"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service"
	"bellwether/cscf/service/notifier/document"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/service/release"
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

// phoneFlow names the binding of a phone at a P-CSCF.
type phoneFlow struct {
	group   state.GroupID
	binding uint64
}

// flowIn returns the first binding of a phone in some entries of Path or of a route set.
func (c *CSCF) flowIn(entries ...string) (phoneFlow, bool) {
	t := c.pcscfIn(entries)
	return phoneFlow{t.Group, t.Binding}, t.Mode == token.Binding && t.Binding != token.Trunks
}

// userFlow is a flow over which a user has a registration, a call or a subscription.
type userFlow struct {
	impi string
	phoneFlow
}

// confine ends what some users have opened from outside the networks that they have got. It blocks.
func (c *CSCF) confine(callers []state.Caller) {
	networks := make(map[string]state.Networks, len(callers))
	used := map[userFlow]bool{}
	contacts := map[string][]contact{}
	for _, caller := range callers {
		impi := caller.IMPI
		networks[impi] = caller.Networks
		routeSets := c.notifier.Routes(impi)
		if c.users.holds(impi) && !c.assignedElsewhere(impi) {
			contacts[impi] = c.users.normalContacts(impi)
		}
		for _, a := range contacts[impi] {
			routeSets = append(routeSets, a.Path[:1])
		}
		for _, routes := range routeSets {
			if flow, ok := c.flowIn(routes...); ok {
				used[userFlow{impi, flow}] = true
			}
		}
	}
	for l := range c.dialogs.locked() {
		for _, e := range l.sets {
			for _, flow := range c.flowsOfSet(e, networks) {
				used[flow] = true
			}
		}
	}

	outside := c.unbindOutside(used, networks)
	lostPhone := map[string]bool{}
	for impi := range networks {
		isOutside := func(entry string) bool {
			flow, _ := c.flowIn(entry)
			return outside[userFlow{impi, flow}]
		}
		gone := slices.DeleteFunc(contacts[impi], func(a contact) bool {
			_, ours := c.flowIn(a.Path[0])
			return ours && !isOutside(a.Path[0])
		})
		c.notifier.Reject(impi, isOutside)
		if len(gone) > 0 {
			lostPhone[impi] = true
			c.users.removeOutside(impi, gone)
		}
	}
	c.dialogs.endConfined(func(e *dialogSet) bool {
		return lostPhone[e.rings()] || slices.ContainsFunc(c.flowsOfSet(e, networks), func(f userFlow) bool { return outside[f] })
	})
}

// flowsOfSet returns the flows of those parties of a set who have an entry in networks. Those of an
// emergency call and its callback are exempt. The set's lock is held.
func (c *CSCF) flowsOfSet(e *dialogSet, networks map[string]state.Networks) (flows []userFlow) {
	add := func(impi string, party endpoint) {
		if networks[impi] == "" {
			return
		}
		if flow, ok := c.flowIn(strings.Split(party.Route, ",")...); ok {
			flows = append(flows, userFlow{impi, flow})
		}
	}
	if e.Emergency || e.Callback {
		return nil
	}
	if e.Halves.Orig != "" {
		add(e.Owner, e.Caller)
	}
	for _, d := range e.Dialogs {
		if d.Confirmed && e.Halves.Term != "" {
			add(e.Callee, d.Callee)
		}
	}
	return flows
}

// unbindOutside has the P-CSCFs end the bindings that are outside their users' networks, and returns those.
func (c *CSCF) unbindOutside(flows map[userFlow]bool, networks map[string]state.Networks) map[userFlow]bool {
	var mu sync.Mutex
	outside := map[userFlow]bool{}
	var queries errgroup.Group
	queries.SetLimit(revokeWidth)
	for flow := range flows {
		if c.stopped.Load() {
			break
		}
		queries.Go(func() error {
			ctx, cancel := context.WithTimeout(context.Background(), nexthop.Patience)
			defer cancel()
			q := service.Confinement{Binding: flow.binding, Networks: networks[flow.impi]}
			is, err := role.Ask(ctx, c.cfg.Query.To(flow.group), service.UnbindOutsideQuery, q)
			if err != nil {
				c.log.Warn("check a binding against its user's networks", "user", flow.impi, "err", err)
			}
			mu.Lock()
			defer mu.Unlock()
			outside[flow] = is
			return nil
		})
	}
	_ = queries.Wait() // none fails
	return outside
}

// endConfined releases the selected calls, but no emergency call or callback.
func (t *dialogTable) endConfined(selected func(*dialogSet) bool) {
	now := time.Now()
	for l := range t.locked() {
		for k, e := range l.sets {
			spared := e.Emergency || e.Callback || e.Cause != ""
			if !l.stopped && !spared && selected(e) && e.releasable(k) {
				l.release(k, e, release.AccessRevoked, now, nil)
			}
		}
	}
}

func (g *registrar) normalContacts(impi string) []contact {
	g.mu.RLock()
	defer g.mu.RUnlock()
	return slices.Clone(registration.Normal(g.user(impi).Contacts))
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
