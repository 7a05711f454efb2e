package voicemailworker

import (
	"context"
	"time"

	"bellwether/cscf/role"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/options"
)

// OptionsQuery asks the group that has the mailboxes for its callOptions.
var OptionsQuery = role.Query[role.None, options.Options]{Name: "options", Encoding: role.JSON, Idempotent: true}

const optionsTimeout = 500 * time.Millisecond

// callOptions leaves out the mail server, with its password.
func (s *store) callOptions() options.Options {
	o := s.options()
	o.SMTP = email.Server{}
	return o
}

// options is that of mediaserver.Config. While the group with the mailboxes does not answer, it is
// that group's last answer.
func (g *group) options() (o options.Options) {
	if g.hasMailboxes() {
		return g.store.callOptions()
	}
	ctx, cancel := context.WithTimeout(g.ctx, optionsTimeout)
	defer cancel()
	if o, err := role.Ask(ctx, g.askMailboxes, OptionsQuery, role.None{}); err == nil {
		g.lastOptions.Store(o)
	}
	o, _ = g.lastOptions.Load().(options.Options)
	return o
}
