package backend

import (
	"context"

	"bellwether/controller/admin"
)

// AuditJoinToken records that the caller gets a join token. It fails without a quorum.
func (s *Backend) AuditJoinToken(ctx context.Context, node, role string) error {
	if _, ok := s.cfg.Controller.Leader(); !ok {
		return noLeader()
	}
	return s.audit(ctx, admin.Caller(ctx), "cluster token", node, "role "+role, "done")
}
