package backend

import (
	"cmp"
	"context"
	"slices"

	"bellwether/controller/api"
	"bellwether/controller/link/rpc"
	"bellwether/controller/state"
	"bellwether/cscf/hss"
)

// unstored returns what is known of an identity that no stored subscriber has. An outside HSS's
// user is stored from the first registration on.
func (s *Backend) unstored(ctx context.Context, st *state.State, aor string) error {
	if !s.hasOutsideHSS(ctx) {
		return api.Errorf(api.NotFound, "no subscriber has the identity %s", aor).Advise("list subscribers with 'bellwether subscriber list'")
	}
	impi := cmp.Or(st.UserServices(aor).Owner.IMPI, hss.ClaimedIMPI("", aor, s.cfg.Domain))
	var last rpc.Refusal
	s.cfg.Hub.AskAll(ctx, rpc.User, rpc.Encode(rpc.UserMsg{AOR: aor, IMPI: impi}), func(b []byte) error {
		var m rpc.UserReply
		err := rpc.Decode(b, &m)
		if err == nil && m.Refused.At.After(last.At) {
			last = m.Refused
		}
		return err
	})
	if last.Why != "" {
		return unregistered(aor, last, "then let the phone register again")
	}
	return unregistered(aor, last, "no refusal is known under that name; name a handset by its IMSI, or ask the HSS with 'bellwether hss probe'")
}

func (s *Backend) hasOutsideHSS(ctx context.Context) bool {
	all, _ := s.HSSPeers(ctx)
	return slices.ContainsFunc(all.Peers, func(p api.HSSPeer) bool { return p.Role == "hss" })
}
