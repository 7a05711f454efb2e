package scscf

import (
	"time"

	"bellwether/cscf/hss/aka"
)

// maxSIMExpires is the longest registration that a SIM is granted. Sequence numbers
// follow the clock, and a card refuses one that is more than Δ = 2^28 ahead of the last
// (TS 33.102 §C.2.1, §C.3), which is 3.1 days. A later refresh would need a
// resynchronisation, and so a majority of the controllers.
const maxSIMExpires = 48 * time.Hour

// The constant overflows, and does not compile, if maxSIMExpires exceeds Δ.
const _ = uint64(1<<28*aka.Unit - maxSIMExpires)

// limitForSIM shortens the lifetimes of a REGISTER that a SIM has authenticated.
func (c *CSCF) limitForSIM(list []wish) {
	limit := max(maxSIMExpires, c.intervals().Min)
	for i := range list {
		list[i].Lifetime = min(list[i].Lifetime, limit)
	}
}
