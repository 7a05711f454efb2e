package server

import (
	"context"
	"hash/fnv"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/cx"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
)

// evictTimeout is how long an SAR waits for the user's previous S-CSCF.
const evictTimeout = time.Second

// assign answers an SAR (TS 29.228 §6.1.2.1).
func (s *Server) assign(ctx context.Context, r request) (diameter.Result, diameter.AVPs) {
	old, assigned := r.st.RemoteServer(r.impi)
	name := r.Text(diameter.ServerName)
	kind := hss.AssignmentType(min(r.Uint32(diameter.ServerAssignmentType), 255))
	switch {
	case name == "" || len(name) > maxServerName:
		return invalid(diameter.ServerName.Text(name))
	case kind > hss.DeregistrationTooMuchData, r.psi && (kind == hss.Registration || kind == hss.ReRegistration):
		return diameter.ErrorInAssignmentType, nil
	case kind == hss.Registration || kind == hss.ReRegistration:
		return s.store(ctx, r, old)
	case kind == hss.AuthenticationFailure || kind == hss.AuthenticationTimeout:
		s.setAuthenticator(r.impi, "")
		return diameter.Success, nil
	case kind == hss.NoAssignment && old.Name != name:
		return diameter.UnableToComply, nil
	case assigned && old.Name != name:
		return diameter.IdentityAlreadyRegistered, diameter.AVPs{diameter.ServerName.Text(old.Name)}
	case kind == hss.NoAssignment || kind == hss.UnregisteredUser:
		return s.store(ctx, r, old)
	}
	if assigned {
		if err := s.replace(ctx, old, state.RemoteServer{IMPI: r.impi}); err != nil {
			return diameter.UnableToComply, nil
		}
	}
	s.setAuthenticator(r.impi, "")
	result := diameter.Success
	if kind == hss.TimeoutDeregistrationStoreName || kind == hss.UserDeregistrationStoreName {
		result = diameter.SuccessServerNameNotStored
	}
	return result, diameter.AVPs{diameter.UserName.Text(r.impi)}
}

// store records the sender as the user's S-CSCF, and returns the profile. A refresh
// commits nothing.
func (s *Server) store(ctx context.Context, r request, old state.RemoteServer) (diameter.Result, diameter.AVPs) {
	next, userData := withProfile(r.st, state.RemoteServer{
		IMPI: r.impi, Name: r.Text(diameter.ServerName), Host: r.Text(diameter.OriginHost), Realm: r.Text(diameter.OriginRealm), Peer: r.peer,
	})
	_, ending := s.deregistering.Load(r.impi) // a new revision keeps Deregister from removing the record
	if next.Revision = old.Revision; next != old || ending {
		next.Revision = 0 // the latest SAR wins
		if err := s.cfg.Commit(ctx, state.Command{PutRemoteServer: &next}); err != nil {
			s.cfg.Log.Warn("store the S-CSCF of a user", "user", r.impi, "err", err)
			return diameter.UnableToComply, nil
		}
		if !s.cfg.State().SameSubscription(r.st, r.impi) {
			s.rescan.Store(true)
		}
	}
	s.setAuthenticator(r.impi, "")
	if old.Name != "" && old.Name != next.Name && old.Host != next.Host {
		ctx, cancel := context.WithTimeout(ctx, evictTimeout)
		defer cancel()
		_ = s.terminate(ctx, old, cx.NewServerAssigned) // often the user has moved because that S-CSCF is down
	}
	return diameter.Success, diameter.AVPs{diameter.UserName.Text(r.impi), diameter.UserData.Bytes(userData)}
}

// withProfile returns the record of an S-CSCF that has the current profile, and that profile.
func withProfile(st *state.State, r state.RemoteServer) (state.RemoteServer, []byte) {
	sub, _ := st.Subscription(r.IMPI)
	userData, _ := hss.UserData(st, r.IMPI)
	sum := fnv.New64a()
	sum.Write(userData)
	r.Since, r.UserData, r.Identities = sub.Since, sum.Sum64(), ""
	for _, id := range sub.Identities {
		r.Identities += id.URI + " "
	}
	return r, userData
}

// replace changes a record, unless a later SAR has done so.
func (s *Server) replace(ctx context.Context, old, next state.RemoteServer) error {
	next.Revision = old.Revision
	return s.cfg.Commit(ctx, state.Command{PutRemoteServer: &next})
}
