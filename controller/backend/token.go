package backend

import (
	"context"

	"bellwether/controller/admin"
)

// AuditJoinToken records that the caller gets a join token. It outlasts an election, and fails without a quorum.
func (s *Backend) AuditJoinToken(ctx context.Context, node, role string) error {
	return s.audit(ctx, admin.Caller(ctx), "cluster token", node, "role "+role, "done")
}
