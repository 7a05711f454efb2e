package scscf

import (
	"context"
	"time"

	"bellwether/cscf/role"
	"bellwether/cscf/routing/nexthop"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/sipmsg"
)

// No limit refuses an emergency call, and no timeout ends it.

const (
	emergencyLife  = 365 * 24 * time.Hour // a stored record needs an expiry
	retainInterval = 10 * time.Minute     // far below absentLife
)

// beginsEmergency reports whether an initial request is an emergency call, or the transfer of one.
func (c *CSCF) beginsEmergency(m *sipmsg.Message, half string) bool {
	return (half != Terminating || emergency.Marked(m)) && c.isEmergency(m)
}

func (l *dialogs) inEmergency(k hash) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.sets[k]
	return e != nil && e.Emergency
}

// retainBindings has the P-CSCFs keep the flows of an emergency call's phones, whose
// registrations may have ended. mu is held.
func (l *dialogs) retainBindings(e *dialogSet, now time.Time) {
	if !e.Emergency || !e.confirmed() || now.Sub(e.retained) < retainInterval {
		return
	}
	e.retained = now
	for i := range e.Dialogs {
		for _, toCallee := range [...]bool{false, true} {
			t, _ := l.c.token(e.request(&e.Dialogs[i], "OPTIONS", toCallee))
			if t.Mode != token.Binding || t.Binding == token.Trunks {
				continue
			}
			go func() {
				ctx, cancel := context.WithTimeout(context.Background(), nexthop.Patience)
				defer cancel()
				_, _ = role.Ask(ctx, l.c.cfg.Query.To(t.Group), service.RetainQuery, t.Binding) // it is repeated
			}()
		}
	}
}
