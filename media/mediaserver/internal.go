package mediaserver

import (
	"context"

	"bellwether/media/mediaserver/options"
)

// exists reports whether the target of a transfer is a user, a group, a room or an attendant.
func (a Admin) exists(ctx context.Context, target string) bool {
	aor, err := a.Resolve(target)
	return err == nil && a.Exists != nil && a.Exists(ctx, aor)
}

// mailboxOptions leaves out an internal operator whose number would now be read as an outside one.
func (s *Server) mailboxOptions() options.Options {
	o := s.cfg.Options()
	if o.InternalOperator && s.outside(o.Operator) {
		o.Operator = ""
	}
	return o
}
