package reach

// A user without call waiting always has a Plan. The proxy refuses its branch to the phones with 486
// while that user is in a call or dials one, so the Plan is the same before and after a failover.

// AlwaysWaits reports whether a call rings a busy user whose call waiting is off.
func (c Call) AlwaysWaits() bool { return c.OnePhone || c.Callback }
