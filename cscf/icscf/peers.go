package icscf

import (
	"cmp"
	"hash/fnv"
	"strconv"

	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/routing/peering"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// originates reports whether a trusted peer asks for the originating services of a user
// (TS 24.229 §5.3.2.1A).
func originates(m *sipmsg.Message) bool {
	route, ok := m.TopRoute()
	if !ok || m.Method() == "REGISTER" {
		return false
	}
	u, _ := sipmsg.ParseURI(route.URI)
	return u.Params.Has("orig")
}

// hasOurPath reports whether a REGISTER claims to have passed one of our P-CSCFs, whose
// integrity-protected spares it the challenge. Any Record-Route shows a peer such a token.
func (c *CSCF) hasOurPath(m *sipmsg.Message) bool {
	for v := range m.Elements(sipmsg.Path) {
		a, _ := sipmsg.ParseNameAddr(v)
		u, _ := sipmsg.ParseURI(a.URI)
		if _, ours := c.cfg.Sealer.Open(u.User); ours {
			return m.Method() == "REGISTER"
		}
	}
	return false
}

// originatingServer is the S-CSCF for such a request, which checks the served user. A CANCEL
// has only its From to tell the user by.
func (c *CSCF) originatingServer(m *sipmsg.Message) state.GroupID {
	st := c.core.State()
	from, _ := m.From()
	identity, _ := c.network().Identity(st, cmp.Or(peering.ServedUser(m), from.URI))
	impi, _ := st.PrivateIdentity(identity)
	server, _ := st.Assignment(state.SCSCF, impi)
	return c.serverFor(identity, server)
}

func (c *CSCF) network() home.Network {
	return home.Network{Domain: c.cfg.Domain, Aliases: c.cfg.Aliases}
}

// target is the Request-URI of a request as the core knows it. A peer may write an alias
// of the home domain, or a local number.
func (c *CSCF) target(m *sipmsg.Message, from transaction.Peer) string {
	if from.Group != 0 || m.Method() == "REGISTER" {
		return m.RequestURI()
	}
	return c.network().Target(c.core.State(), m.RequestURI())
}

// anyServer is the S-CSCF for an identity that has none, by rendezvous hashing; 0 if none
// is in service. Every I-CSCF finds the same one.
func (c *CSCF) anyServer(identity string) (best state.GroupID) {
	var highest uint64
	for g := range c.core.State().Groups() {
		if g.Kind != state.SCSCF || g.Serving == "" {
			continue
		}
		h := fnv.New64a()
		h.Write([]byte(strconv.FormatUint(uint64(g.ID), 10) + " " + identity))
		if score := h.Sum64(); best == 0 || score > highest {
			best, highest = g.ID, score
		}
	}
	return best
}

// serverFor is the S-CSCF of an identity, given that of the HSS's answer: none for an
// unregistered user with services, and for a PSI.
func (c *CSCF) serverFor(identity string, assigned state.GroupID) state.GroupID {
	if assigned == 0 {
		return c.anyServer(identity)
	}
	return assigned
}
