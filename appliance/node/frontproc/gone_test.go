package frontproc

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/backend"
)

// TestWhatIsDoneForSomebodyWhoIsGoneIsInTheAuditLog: he looks there for whether it was.
func TestWhatIsDoneForSomebodyWhoIsGoneIsInTheAuditLog(t *testing.T) {
	simulate(t, func(t *testing.T) {
		var s *backend.Backend
		n := start(t, Options{made: func(p *Process) { s = p.backend }})
		gone, leave := context.WithCancel(t.Context())
		leave()
		net := netip.MustParsePrefix("192.0.2.0/24")
		for _, tt := range []struct {
			what string
			do   func() error
		}{
			{"subscriber add", func() error { return s.AddSubscriber(gone, subscriber("alice"), false) }},
			{"subscriber remove", func() error { return s.RemoveSubscriber(gone, "alice@ims.test") }},
			{"ban add", func() error { _, err := s.AddBan(gone, api.NewBan{Prefix: net}); return err }},
			{"ban remove", func() error { _, err := s.RemoveBan(gone, net); return err }},
			{"alarm unack", func() error { return s.Acknowledge(gone, "x", false) }},
		} {
			if err := tt.do(); err != nil {
				t.Errorf("%s: %v", tt.what, err)
			}
			log, err := n.admin.Audit(t.Context(), time.Time{})
			if err != nil || !slices.ContainsFunc(log.Entries, func(e api.AuditEntry) bool { return e.What == tt.what }) {
				t.Errorf("%s is not in the audit log: %+v, %v", tt.what, log.Entries, err)
			}
		}
	})
}
