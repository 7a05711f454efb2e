package frontproc

import (
	"context"

	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/joining"
	"bellwether/controller/api"
)

func (s source) CreateJoinToken(ctx context.Context, r api.JoinTokenRequest) (api.JoinToken, error) {
	cfg, ctl := s.p.cfg, s.p.ctl
	if !joining.Founder(identity.CADir(cfg.Node.DataDir)) {
		return api.JoinToken{}, api.Errorf(api.Conflict, "%v", joining.NoKey(cfg, ctl.Voters()))
	}
	m := joining.Latest(ctx, ctl)
	in := joining.Invitation{Node: r.Node, Role: r.Role, Validity: r.Validity}
	n, _ := ctl.State().Node(r.Node)
	if in.Witness = n.Witness(); n.Service.IsValid() {
		in.Service = n.Service.String()
	}
	role, err := in.Check(cfg.Node.Name, m)
	if err != nil {
		return api.JoinToken{}, api.Errorf(api.Invalid, "%v", err)
	}
	if r.DryRun {
		return api.JoinToken{Node: r.Node, Role: role, Effects: joining.Effects(cfg, m, r.Node, role)}, nil
	}
	if err := s.AuditJoinToken(ctx, r.Node, role); err != nil { // first, so that no token goes unrecorded
		return api.JoinToken{}, err
	}
	t, err := joining.Invite(cfg, m, in)
	return t.API(), err
}
