package scscf

import (
	"context"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/sipmsg"
)

// This file decides which subscriptions end so that their phones subscribe again by another route.
//
// Those of a user who moves end after the 200 to the REGISTER, which gives the phone the new route.
// Those to message-summary also end before it, because baresip renews them only upon such a 200.

// notifyLead is how long a REGISTER waits for the response to such a NOTIFY.
const notifyLead = 250 * time.Millisecond

// watcherMoved reports whether a subscription came straight from the P-CSCF of a user whom another
// group serves now. One that came through an application server could arrive here again.
func (c *CSCF) watcherMoved(o notifier.Offer) bool {
	g, assigned := c.core.State().Assignment(state.SCSCF, o.Watcher.IMPI)
	return assigned && g != c.cfg.Group && o.OwnRoutes == 2
}

// pcscfIn returns the token of the first P-CSCF in a route; zero if it has none.
func (c *CSCF) pcscfIn(routes []string) token.Token {
	for _, route := range routes {
		if t := c.tokenIn(route); t.Mode == token.Binding {
			return t
		}
	}
	return token.Token{}
}

// newPCSCF returns the token in the Path of a REGISTER whose phone has a contact at another P-CSCF; else zero.
func (c *CSCF) newPCSCF(old []contact, path []string) token.Token {
	if len(old) == 0 || slices.ContainsFunc(old, func(a contact) bool { return slices.Equal(a.Path, path) }) {
		return token.Token{}
	}
	now := c.pcscfIn(path)
	if slices.ContainsFunc(old, func(a contact) bool { return c.leftBehind(a.Path, now) }) {
		return now
	}
	return token.Token{}
}

// leftBehind reports whether a route leads to a binding through another P-CSCF than its current one.
func (c *CSCF) leftBehind(route []string, now token.Token) bool {
	was := c.pcscfIn(route)
	return was.Binding == now.Binding && was.Group != now.Group
}

func isSummary(o notifier.Offer) bool { return o.Topic.Event == notifier.SummaryEvent }

// beforeMove is called when a user registers at another S-CSCF. It blocks.
func (c *CSCF) beforeMove(impi string) {
	c.notifier.ExpectMoves()
	if wait := c.notifier.Deactivate(impi, isSummary); wait != nil {
		wait(notifyLead)
	}
}

// followPCSCF posts the answer to a REGISTER, and ends the phone's subscriptions if it has come to
// another P-CSCF. now is that of newPCSCF. It does not block.
func (c *CSCF) followPCSCF(impi string, now token.Token, post func(func()), answer func()) {
	if now.Group == 0 {
		post(answer)
		return
	}
	stale := func(o notifier.Offer) bool { return c.leftBehind(o.RecordRoute, now) }
	go func() {
		if wait := c.notifier.Deactivate(impi, func(o notifier.Offer) bool { return isSummary(o) && stale(o) }); wait != nil {
			wait(notifyLead)
		}
		post(answer)
		c.core.After(time.Second, func() { c.notifier.Deactivate(impi, stale) })
	}()
}

// beforeRemoval ends the subscriptions whose route has a worker or a node. It blocks.
func (c *CSCF) beforeRemoval(_ context.Context, r service.Removal) (role.None, error) {
	st := c.core.State()
	worker, name := r.Worker, r.Node
	groups := map[state.GroupID]bool{}
	for w := range st.Workers() {
		groups[w.Group] = w.ID == worker || w.Node == name
	}
	node, leaves := st.Node(name)
	c.notifier.Drain(func(o notifier.Offer) bool {
		return slices.ContainsFunc(o.RecordRoute, func(route string) bool {
			t := c.tokenIn(route)
			return groups[t.Group] || leaves && t.Mode == token.Binding && entersAt(st, node, route)
		})
	})
	return role.None{}, nil
}

// entersAt reports whether a P-CSCF's route has a service address of a node.
func entersAt(st *state.State, n state.Node, route string) bool {
	a, _ := sipmsg.ParseNameAddr(route)
	u, _ := sipmsg.ParseURI(a.URI)
	at, ok := u.HostPort()
	if local := st.LocalAddr(at.Addr()); !ok || local != n.Service && local != n.Service6 {
		return false
	}
	for other := range st.Nodes() { // nodes on one machine can differ by port only
		if other.Name != n.Name && other.Service == n.Service {
			return at.Port() == n.P
		}
	}
	return true
}
