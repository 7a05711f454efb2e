package server

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
)

// Deregister sends one RTR to a user's S-CSCF (TS 29.228 §6.1.3), and removes the record
// once that S-CSCF has confirmed it or does not know the user. sent is false if this node
// has no connection to an S-CSCF of the user.
func (s *Server) Deregister(ctx context.Context, impi string, reason cx.Reason) (sent bool, err error) {
	r, ok := s.cfg.State().RemoteServer(impi)
	if !ok || !slices.Contains(s.cfg.Connected(), r.Peer) {
		return false, nil
	}
	s.deregistering.Store(impi, nil)
	defer s.deregistering.Delete(impi)
	answer, err := s.cfg.Request(ctx, []string{r.Peer}, s.route(r).RTR(impi, strings.Fields(r.Identities), reason))
	if err != nil {
		return true, fmt.Errorf("send an RTR: %w", err)
	}
	if result := answer.Result(); !result.OK() && result != diameter.UserUnknown {
		return true, fmt.Errorf("send an RTR: the answer is %s", result.String())
	}
	if err := s.replace(ctx, r, state.RemoteServer{IMPI: impi}); err != nil {
		return true, fmt.Errorf("remove the record of the S-CSCF: %w", err)
	}
	return true, nil
}
