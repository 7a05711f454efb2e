package backend

import (
	"context"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/backend/texts"
)

// SMS returns the SMS centre of the current state, for one request.
func (s *Backend) SMS() api.SMSSource {
	st := s.cfg.Controller.State()
	all, _ := s.HSSPeers(context.Background()) // it asks nobody
	outside := slices.ContainsFunc(all.Peers, func(p api.HSSPeer) bool { return p.Role == "hss" })
	return texts.Admin{
		State: st, Domain: s.home().Domain, OutsideHSS: outside, Commit: s.commitWithResult, Record: s.Record,
		Identity: func(name string) (string, error) {
			aor, err := resolveIdentity(st, s.home(), name)
			return publicFor(st, aor), err
		},
	}
}
