package frontproc

import (
	"context"

	"bellwether/controller/api"
	"bellwether/controller/backend"
)

// source is the backend and what needs the machine: together, an admin.Cluster.
type source struct {
	*backend.Backend
	p *Process
}

func (s source) Reload(context.Context) (api.Reload, error) {
	if s.p.reload == nil {
		return api.Reload{}, api.Errorf(api.Unavailable, "this process cannot reload its configuration").Advise("restart the node")
	}
	applied, pending, err := s.p.reload()
	if err != nil {
		return api.Reload{}, api.Errorf(api.Invalid, "%v", err).Advise("nothing was changed; correct the file and reload again")
	}
	out := api.Reload{Applied: []api.Change{}, Pending: []api.Change{}}
	for _, c := range applied {
		out.Applied = append(out.Applied, api.Change{Key: c.Key, Old: c.Old, New: c.New})
	}
	for _, c := range pending {
		out.Pending = append(out.Pending, api.Change{Key: c.Key, Old: c.Old, New: c.New})
	}
	return out, nil
}
