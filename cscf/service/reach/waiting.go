package reach

import "bellwether/controller/state"

// A user without call waiting always has a Plan. The proxy refuses its branch to the phones with 486
// while that user is in a call or dials one, so the Plan is the same before and after a failover.

// AlwaysWaits reports whether a call rings a busy user whose call waiting is off. One that
// returns to its transferor does, whose BYE may come before or after it.
func (c Call) AlwaysWaits(u state.MMTel) bool {
	transferor, _ := c.State.PrivateIdentity(c.Transferor)
	return c.OnePhone || c.Callback || transferor == u.IMPI
}
