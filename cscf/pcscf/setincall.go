package pcscf

import (
	"context"
	"maps"
	"slices"
	"time"
)

// A call outlasts the registration of its phone, and so must the set that carries its BYE. Only
// the S-CSCFs know the calls, so they are asked shortly before a set ends.

const (
	callCheckLead = transactionsEnd / 2
	keptForCall   = 45 * time.Second
	maxAsked      = 500 // users in one query
)

func (a *association) callCheck() time.Time { return time.UnixMilli(a.Until).Add(-callCheckLead) }

// keepForCalls prolongs those sets that are still the flow of their binding, if its user is in a call.
func (s *associations) keepForCalls(ending []association) {
	c, byUser := s.c, map[string][]*binding{}
	for _, a := range ending {
		if b := c.table.binding(a.Binding); b != nil && b.Flow == a.Set.Flow(b.Flow.Node) {
			impi := c.handsetIMPI(a.AOR, a.Username)
			byUser[impi] = append(byUser[impi], b)
		}
	}
	for some := range slices.Chunk(slices.Collect(maps.Keys(byUser)), maxAsked) {
		for _, impi := range c.cfg.Query.InCall(context.Background(), c.core.State(), some) {
			for _, b := range byUser[impi] {
				s.prolong(b, time.Now().Add(keptForCall))
			}
		}
	}
}

func (s *associations) prolong(b *binding, end time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a := s.at(b.Flow); a != nil && a.Binding == b.ID && a.Until < end.UnixMilli() && !s.c.stopped.Load() {
		s.keepUntil(a, end)
	}
}
