package webcall

import (
	"net/netip"
	"time"

	"bellwether/controller/state"
)

// isBanned reports whether an operator's ban covers a visitor's address. An allowance wins, as at the fronts.
func isBanned(st *state.State, visitor netip.Addr) (banned bool) {
	for b := range st.Bans() {
		if !b.Prefix.Contains(visitor) || b.Ended(time.Now()) {
			continue
		}
		if b.Allow {
			return false
		}
		banned = true
	}
	return banned
}

// endBannedCalls looks at the calls when the bans have changed. Only report calls it.
func (g *group) endBannedCalls(st *state.State) {
	before := g.bansOf
	g.bansOf = st
	if before != nil && st.SameBans(before) {
		return
	}
	for _, s := range g.node.allSessions(g) {
		if isBanned(st, s.view().Address) {
			s.post(func() { s.call.Terminate() })
		}
	}
}

// addressOf returns what a ban of a visitor covers, or "".
func addressOf(visitor netip.Addr) string {
	if !visitor.IsValid() {
		return ""
	}
	return network(visitor)
}
