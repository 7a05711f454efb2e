package scscf

import (
	"time"

	"bellwether/cscf/service/registration"
)

// findCallee is find without emergency registrations, which get no initial request. A user
// who has no other one counts as unregistered.
func (g *registrar) findCallee(ids []string, now time.Time) (served, bool) {
	s, _ := g.find(ids, now)
	if s.contacts = registration.Normal(s.contacts); len(s.contacts) == 0 {
		return served{}, false
	}
	return s, true
}
