package gateway

import (
	"bellwether/cscf/icscf"
	"bellwether/cscf/role"
	"bellwether/cscf/service/adminquery"
)

// ICSCF returns the I-CSCF as a kind of worker that also runs the gateway. Without
// peers it is the plain I-CSCF.
func (g *Gateway) ICSCF(cfg icscf.Config) role.Kind {
	kind := icscf.Kind(cfg, g.HSS)
	if len(g.cfg.Node.Peers) == 0 {
		return kind
	}
	start := kind.Start
	kind.Serve, kind.Diameter = g.serve, g.status
	kind.Start = func(env role.Env) (role.Role, error) {
		r, err := start(env)
		if err != nil {
			return nil, err
		}
		g.roles.Store(env.Group.ID, env)
		return responder{r.(*icscf.CSCF), g}, nil
	}
	return kind
}

// responder is an I-CSCF that takes the gateway's queries.
type responder struct {
	*icscf.CSCF
	gateway *Gateway
}

func (r responder) Queries() role.Handlers {
	g := r.gateway
	return role.Handlers{
		role.Handle(RequestQuery, g.forward), role.Handle(adminquery.ProbeHSS, g.probe), role.Handle(adminquery.FetchUser, g.fetch),
		role.Handle(adminquery.DeregisterOutside, g.deregister),
	}
}
