package frontproc

import (
	"context"
	"time"

	"bellwether/appliance/trust/identity"
	"bellwether/controller/state"
)

// finishRenumbering commits the addresses that 'cluster renumber' gave to the members.
func (p *Process) finishRenumbering(ctx context.Context, m state.Membership) {
	r := &state.Renumber{Revision: m.Revision, Addrs: map[string]string{}}
	for _, member := range m.Members {
		r.Addrs[member.Name] = member.Addr
	}
	for said := ""; ctx.Err() == nil && identity.Renumbered(p.cfg.Node.DataDir); {
		within, cancel := context.WithTimeout(ctx, introduceWithin)
		_, err := p.ctl.Propose(within, state.Command{Renumber: r})
		if err == nil { // until then a restart could find the old addresses in its log
			err = p.ctl.Membership().Wait(within, func(now state.Membership) bool { return m.Revision == 0 || now.Revision > m.Revision })
		}
		cancel()
		if err == nil {
			err = identity.MarkRenumbered(p.cfg.Node.DataDir, false)
		}
		if err != nil && err.Error() != said && ctx.Err() == nil {
			said = err.Error()
			p.log.Warn("commit the new cluster addresses", "err", err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(introduceAgain):
		}
	}
}
