package backend

import (
	"context"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/cscf/service/saveduser"
)

// RestoreUser adds what the cluster state lacks of a user of a backup. It may be repeated.
func (s *Backend) RestoreUser(ctx context.Context, q api.UserRestore) (api.RestoredUsers, error) {
	var u saveduser.User
	if err := cbor.Unmarshal(q.User, &u); err != nil {
		return api.RestoredUsers{}, api.Errorf(api.Invalid, "the user cannot be read: %v", err)
	}
	st := s.cfg.Controller.State()
	if q.ClusterID != st.ClusterID() {
		return api.RestoredUsers{}, api.Errorf(api.Conflict, "the backup belongs to another cluster").Advise("use 'bellwether subscriber import' to move users")
	}
	cmds, r, err := u.Restore(st)
	if err != nil || q.DryRun {
		return r, err
	}
	if raised, err := s.raiseSchema(ctx, state.HolderVersion); err != nil {
		return r, err
	} else if !raised {
		return r, api.Errorf(api.Conflict, "no single user can be restored until every node runs this version").Advise("finish the upgrade")
	}
	for _, c := range cmds {
		if err := s.commit(ctx, c); err != nil {
			return r, err
		}
	}
	s.settle(ctx)
	s.Record(ctx, "backup restore", u.Subscriber.IMPI, "one user")
	return r, nil
}
