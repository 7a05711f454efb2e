package scscf

import (
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/sipmsg"
)

// This file decides which subscriptions end so that their phones subscribe again by another route.

// deactivatePrefix begins a query of the leader before it removes a worker: "deactivate WORKER NODE".
// NODE is empty unless the worker's node is removed too.
const deactivatePrefix = "deactivate "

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

// newPath returns the first Path entry of a REGISTER, if the user has only contacts with other ones.
func newPath(old []contact, path []string) string {
	if len(old) == 0 || len(path) == 0 || slices.ContainsFunc(old, func(a contact) bool { return slices.Equal(a.Path, path) }) {
		return ""
	}
	return path[0]
}

// followPCSCF ends the subscriptions of a phone that has registered at another P-CSCF.
func (c *CSCF) followPCSCF(impi, path string) {
	now := c.tokenIn(path)
	c.core.After(stateLag, func() { // the 200 must have passed that P-CSCF
		c.notifier.Deactivate(impi, func(o notifier.Offer) bool {
			was := c.pcscfIn(o.RecordRoute)
			return was.Binding == now.Binding && was.Group != now.Group
		})
	})
}

// beforeRemoval ends the subscriptions whose route has a worker or a node. It blocks.
func (c *CSCF) beforeRemoval(args string) {
	st := c.core.State()
	worker, name, _ := strings.Cut(args, " ")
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
