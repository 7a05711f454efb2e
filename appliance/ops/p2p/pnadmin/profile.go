package pnadmin

import (
	"context"
	"errors"

	"bellwether/appliance/sys/profile"
	"bellwether/controller/api"
)

// Profile is that of admin.Source. A PN is one process, whichever is asked for.
func (*Source) Profile(ctx context.Context, q api.ProfileQuery) (api.Profile, error) {
	data, err := profile.Take(ctx, q.Kind, q.For)
	if errors.Is(err, profile.ErrBusy) {
		err = api.Errorf(api.Conflict, "%v", err).Advise("wait for it to end")
	}
	return api.Profile{Process: q.Process, Kind: q.Kind, Data: data}, err
}
