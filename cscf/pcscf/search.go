package pcscf

import (
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
)

// comesBackWithin is how long a phone whose connection broke is given to make
// another one and register over it (RFC 5626 §4.5).
const comesBackWithin = 5 * time.Second

// patience is how long a request waits for a phone whose flow is gone. Inside a dialog
// it has nowhere else to go. Outside, the user's next phone is to ring at once, unless
// this one is back already, or has no other flow and it may be we who broke this one.
func (c *CSCF) patience(m *sipmsg.Message, b *binding, gone sipmsg.Flow) time.Duration {
	switch {
	case m.ToTag() != "", c.table.latest(b).Flow != b.Flow:
	case c.displaced(gone) && c.table.sibling(b, []sipmsg.Flow{b.Flow}, time.Now()) == nil:
	default:
		return 0
	}
	return comesBackWithin
}

// displaced reports whether the service address of a flow is away from its node, or
// was when the flow began. Connections end when it moves.
func (c *CSCF) displaced(flow sipmsg.Flow) bool {
	st := c.core.State()
	for n := range st.Nodes() {
		if at := flow.Local.Addr(); at.IsValid() && (at == n.Service || at == n.Service6) {
			return flow.Node != n.Name || st.Holder(n.Name) != n.Name
		}
	}
	return false
}

// lookFor has a binding lead where its phone may be, which is at none of the flows
// tried: to its contact, then inside a dialog to its other flows. In the end it leads
// to its own flow again, whose replacement is told to those who wait.
func (c *CSCF) lookFor(m *sipmsg.Message, b *binding, tried []sipmsg.Flow) {
	c.askSuccessor(b, nil)
	if !slices.Contains(tried, c.table.reach(b)) {
		return
	}
	to := b.Flow
	if contact, ok := reconnect(m, b.Flow); ok && !slices.Contains(tried, contact) {
		to = contact
	} else if next := c.table.sibling(b, tried, time.Now()); next != nil && m.ToTag() != "" {
		to = next.Flow
	}
	c.table.detour(b, to)
}

// askSuccessor finds the flow of a phone whose user has moved to another P-CSCF, as
// from one that is drained: it registers there, and its dialogs still lead here. It
// reports whether there is anybody to ask; then done, unless nil, is called on any
// goroutine when the binding is what could be learnt.
func (c *CSCF) askSuccessor(b *binding, done func()) bool {
	g, ok := c.core.State().Assignment(state.PCSCF, b.AOR)
	if !ok || g == c.cfg.Group {
		return false
	}
	key := keyOf(b.ID)
	c.core.Contacts(g, key, func(raw []byte, _ error) { // whoever still waits asks again
		if there, err := decodeBinding(ha.Record{Key: key, Value: raw}); err == nil {
			c.table.left(there)
		}
		if done != nil {
			done()
		}
	})
	return true
}

// Contacts is what the P-CSCF of another group needs to go on with the dialogs of a
// phone that has moved here: the record of its binding; nil if it is not registered.
func (c *CSCF) Contacts(key string) ([]byte, error) {
	id, err := idOfKey(key)
	if err != nil {
		return nil, err
	}
	if b := c.table.binding(id); b != nil && !b.Gone {
		return b.pack().Bytes(), nil
	}
	return nil, nil
}
