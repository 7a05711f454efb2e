package backend

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

const deregisterTimeout = 8 * time.Second

// Deregister has the subscriber's S-CSCF end all registrations.
func (s *Backend) Deregister(ctx context.Context, identity string, reregister bool) (api.Deregistration, error) {
	st := s.cfg.Controller.State()
	sub, ok := resolveSubscriber(st, s.home(), identity)
	if !ok {
		return api.Deregistration{}, noSubscriber(identity)
	}
	result := api.Deregistration{IMPI: sub.IMPI}
	group, ok := st.Assignment(state.SCSCF, sub.IMPI)
	if !ok {
		return result, nil
	}
	what, event := "user deregister", "rejected" // RFC 3680 §4.7.1
	if reregister {
		what, event = "user deregister --reregister", "deactivated"
	}
	queryCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), deregisterTimeout)
	defer cancel()
	reply, err := s.cfg.Hub.Query(queryCtx, group, []byte("deregister "+event+" "+sub.IMPI))
	if err == nil {
		result.Contacts, err = strconv.Atoi(string(reply))
	}
	if err != nil {
		return result, api.Errorf(api.Unavailable, "the S-CSCF of %s did not confirm the de-registration: %v", sub.IMPI, err).
			Advise("see bellwether status, then try again")
	}
	s.Record(ctx, what, sub.IMPI, fmt.Sprintf("contacts removed: %d", result.Contacts))
	return result, nil
}
