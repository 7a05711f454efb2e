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
	"bellwether/controller/state"
)

// PollOthers returns the situation of a stopped node as the other nodes see it, without reading its log.
func PollOthers(ctx context.Context, on machine.Machine, cfg *config.Config, id *identity.Identity) (plan.Situation, error) {
	dir := filepath.Join(cfg.Node.DataDir, "raft")
	s := plan.Situation{Self: cfg.Node.Name, Process: plan.Stopped, Superseded: consensus.Superseded(dir) != nil}
	m, members, err := dialer(on, cfg, id)
	if err != nil {
		return s, err
	}
	for _, o := range members.Members {
		if o.Name != s.Self {
			s.Others = append(s.Others, o.Name)
		}
	}
	s.Answers = consensus.Poll(ctx, m, dir, s.Self, members)
	if len(s.Answers) > 0 {
		s.Twin = m.Twin(ctx, "")
	}
	return s, m.Close()
}

// dialer returns a mesh by which a stopped node reaches the members.
func dialer(on machine.Machine, cfg *config.Config, id *identity.Identity) (*mesh.Mesh, state.Membership, error) {
	members, err := identity.Members(cfg)
	if err != nil {
		return nil, members, err
	}
	mc := id.Mesh(cfg.Cluster.Address.String(), slog.New(slog.DiscardHandler))
	mc.Machine, mc.Members, mc.Revoked = on, membership.MeshMembers(members), members.Revoked
	m, err := mesh.Dialer(mc)
	return m, members, err
}

// Examine returns the situation of a stopped node and, if no other node answers, what its log has.
func Examine(ctx context.Context, on machine.Machine, cfg *config.Config, id *identity.Identity) (plan.Situation, consensus.Recovery, error) {
	s, err := PollOthers(ctx, on, cfg, id)
	if err == nil && s.MayRejoin() {
		s, err = WithDifference(ctx, on, cfg, id, s)
	}
	if err != nil || s.Superseded || len(s.Answers) > 0 {
		return s, consensus.Recovery{}, err
	}
	r, log, err := survey(cfg, id)
	s.Log, s.OnlyVoter = log, r.OnlyVoter
	return s, r, err
}

// survey reads the log of a stopped node.
func survey(cfg *config.Config, id *identity.Identity) (consensus.Recovery, plan.Log, error) {
	r, err := consensus.Survey(filepath.Join(cfg.Node.DataDir, "raft"), cfg.Node.Name, id.ClusterID)
	switch {
	case errors.Is(err, consensus.ErrNothingToRecover):
		return r, plan.LogEmpty, nil
	case errors.Is(err, consensus.ErrDamaged):
		return r, plan.LogDamaged, nil
	case r.Out > 0:
		return r, plan.LogAltered, err
	}
	return r, plan.LogIntact, err
}

// WithDifference compares the log of a stopped node with that of the cluster which it would rejoin.
func WithDifference(ctx context.Context, on machine.Machine, cfg *config.Config, id *identity.Identity, s plan.Situation) (plan.Situation, error) {
	// A log that cannot be copied, as on a full disk, has no state here. The operator can still discard it.
	own, log, _ := survey(cfg, id)
	s.Log = log
	if own.State == nil {
		return s, nil
	}
	m, members, err := dialer(on, cfg, id)
	if err != nil {
		return s, err
	}
	s.Differences = []membership.Difference{consensus.Compare(ctx, m, own.State, members, s.Successor())}
	return s, m.Close()
}
