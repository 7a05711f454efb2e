package backup

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/identity"
	"bellwether/controller/consensus"
	"bellwether/controller/failover/membership"
	"bellwether/controller/failover/plan"
	"bellwether/controller/machine"
	"bellwether/controller/mesh"
)

// PollOthers returns the situation of a stopped node as the other nodes see it, without reading its log.
func PollOthers(ctx context.Context, on machine.Machine, cfg *config.Config, id *identity.Identity) (plan.Situation, error) {
	dir := filepath.Join(cfg.Node.DataDir, "raft")
	s := plan.Situation{Self: cfg.Node.Name, Process: plan.Stopped, Superseded: consensus.Superseded(dir) != nil}
	members, err := identity.Members(cfg)
	if err != nil {
		return s, err
	}
	for _, o := range members.Members {
		if o.Name != s.Self {
			s.Others = append(s.Others, o.Name)
		}
	}
	mc := id.Mesh(cfg.Cluster.Address.String(), slog.New(slog.DiscardHandler))
	mc.Machine, mc.Members, mc.Revoked = on, membership.MeshMembers(members), members.Revoked
	m, err := mesh.Dialer(mc)
	if err != nil {
		return s, err
	}
	s.Answers = consensus.Poll(ctx, m, dir, s.Self, members)
	return s, m.Close()
}

// Examine returns the situation of a stopped node and, if no other node answers, what its log has.
func Examine(ctx context.Context, on machine.Machine, cfg *config.Config, id *identity.Identity) (plan.Situation, consensus.Recovery, error) {
	s, err := PollOthers(ctx, on, cfg, id)
	if err != nil || s.Superseded || len(s.Answers) > 0 {
		return s, consensus.Recovery{}, err
	}
	r, err := consensus.Survey(filepath.Join(cfg.Node.DataDir, "raft"), s.Self, id.ClusterID)
	switch {
	case errors.Is(err, consensus.ErrNothingToRecover):
		s.Log = plan.LogEmpty
	case errors.Is(err, consensus.ErrDamaged):
		s.Log = plan.LogDamaged
	case err != nil:
		return s, r, err
	case r.Out > 0:
		s.Log = plan.LogAltered
	}
	s.OnlyVoter = r.OnlyVoter
	return s, r, nil
}
