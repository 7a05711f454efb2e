package scscf

import (
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/encoding/packed"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/digest"
	"bellwether/cscf/transaction"
)

// moveWithin is how long a copy of the cluster state may name the group that a
// user has left.
const moveWithin = 10 * time.Second

// Contacts is what the S-CSCF of another group needs to go on with a user who
// moves there: who is registered here, encoded; nil if nobody is.
func (c *CSCF) Contacts(impi string) ([]byte, error) {
	c.beforeMove(impi)
	c.users.mu.RLock()
	defer c.users.mu.RUnlock()
	u := c.users.at(impi)
	if u == nil || len(u.Contacts) == 0 || u.revokedIn(c.core.State()) {
		return nil, nil
	}
	if c.notifier.Watched() { // see movedAway
		c.core.After(max(stateLag, moveWithin-time.Since(u.lastRegistered())), func() { c.notifier.Changed(impi) })
	}
	u.Uses = digest.Uses{}
	return c.readableByAll(u, u.pack()), nil
}

// inherit gives the contacts that another S-CSCF has of a user who moves here, as
// when its worker is drained: only one phone registers now, and the others are
// to be reached all the same. nil: the user is no other one's. Where it cannot be
// asked, they are reached again when they register.
func (c *CSCF) inherit(r *transaction.Request, p hss.Profile, then func(inherited []contact)) {
	from, ok := c.core.State().Assignment(state.SCSCF, p.IMPI)
	if !ok || from == c.cfg.Group {
		then(nil)
		return
	}
	if !c.core.State().Served(from) {
		then([]contact{})
		return
	}
	hss.Await(r.Layer().Env().Post,
		func(reply func([]byte, error)) { c.core.Contacts(from, p.IMPI, reply) },
		func(b []byte, err error) {
			had := new(user)
			if err == nil && len(b) > 0 {
				had, err = unpack(packed.Of(b))
			}
			switch {
			case err != nil:
				c.log.Warn("take over the other phones of a user", "user", p.IMPI, "from", from, "err", err)
			case len(b) > 0 && had.Profile.Since == p.Since && !had.revokedIn(c.core.State()):
				then(had.Contacts)
				return
			}
			then([]contact{})
		})
}
