package frontproc

import (
	"context"
	"errors"

	"bellwether/appliance/sys/profile"
	"bellwether/controller/api"
	"bellwether/controller/hub"
	"bellwether/controller/link"
	"bellwether/controller/link/rpc"
)

// Profile takes a profile of a process of this node.
func (s source) Profile(ctx context.Context, q api.ProfileQuery) (api.Profile, error) {
	ctx, cancel := context.WithTimeout(ctx, q.For+hub.AskTimeout)
	defer cancel()
	out := api.Profile{Process: q.Process, Kind: q.Kind}
	var err error
	if q.Process == api.FrontProcess {
		out.Data, err = profile.Take(ctx, q.Kind, q.For)
	} else if c := s.p.hub.Own(); c == nil {
		return out, api.Errorf(api.Unavailable, "this node has no running worker process").Advise("ask a node that has workers")
	} else {
		out.Data, err = c.Call(ctx, rpc.Profile, rpc.Encode(rpc.ProfileMsg{Kind: q.Kind, For: q.For}))
	}
	switch remote := (link.RemoteError("")); {
	case errors.Is(err, profile.ErrBusy), errors.As(err, &remote) && remote.Error() == profile.ErrBusy.Error():
		return out, api.Errorf(api.Conflict, "%v", profile.ErrBusy).Advise("wait for it to end")
	case errors.Is(err, context.DeadlineExceeded):
		return out, api.Errorf(api.Unavailable, "the %s process did not answer within %v", q.Process, q.For+hub.AskTimeout).Advise("try again")
	}
	return out, err
}
