package backend

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/service"
	"bellwether/cscf/service/adminquery"
)

const deregisterTimeout = 8 * time.Second

// Deregister has the subscriber's S-CSCF end all registrations, here and at another core.
func (s *Backend) Deregister(ctx context.Context, identity string, reregister bool) (api.Deregistration, error) {
	st := s.cfg.Controller.State()
	sub, ok := resolveSubscriber(st, s.home(), identity)
	if !ok {
		return api.Deregistration{}, noSubscriber(identity)
	}
	result := api.Deregistration{IMPI: sub.IMPI}
	what, event := "user deregister", "rejected" // RFC 3680 §4.7.1
	if reregister {
		what, event = "user deregister --reregister", "deactivated"
	}
	query := service.Deregistration{Event: event, IMPI: sub.IMPI}
	queryCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), deregisterTimeout)
	defer cancel()
	if group, ok := st.Assignment(state.SCSCF, sub.IMPI); ok {
		var err error
		result.Contacts, err = role.Ask(queryCtx, s.cfg.Hub.Role(group), service.DeregisterQuery, query)
		if err != nil {
			return result, api.Errorf(api.Unavailable, "the S-CSCF of %s did not confirm the de-registration: %v", sub.IMPI, err).
				Advise("see bellwether status, then try again")
		}
		s.Record(ctx, what, sub.IMPI, fmt.Sprintf("contacts removed: %d", result.Contacts))
	}
	if remote, ok := st.RemoteServer(sub.IMPI); ok {
		if err := s.queryGateways(queryCtx, st, remote.Peer, query); err != nil {
			return result, api.Errorf(api.Unavailable, "%s may still be registered at the outside S-CSCF %s: %v", sub.IMPI, remote.Name, err).
				Advise("see bellwether hss peers, then try again")
		}
		result.OutsideSCSCF = remote.Name
		s.Record(ctx, what, sub.IMPI, "RTR to "+remote.Name)
	}
	return result, nil
}

// queryGateways asks each I-CSCF in turn, until one has carried out the query: a Diameter
// peer may be connected to any node.
func (s *Backend) queryGateways(ctx context.Context, st *state.State, peer string, query service.Deregistration) (first error) {
	for g := range st.Groups() {
		if g.Kind != state.ICSCF || g.Serving == "" {
			continue
		}
		sent, err := role.Ask(ctx, s.cfg.Hub.Role(g.ID), adminquery.DeregisterOutside, query)
		if sent {
			return nil
		}
		first = cmp.Or(first, err)
	}
	return cmp.Or(first, fmt.Errorf("no active I-CSCF is connected to Diameter peer %s", peer))
}
