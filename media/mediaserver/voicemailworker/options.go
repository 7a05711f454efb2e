package voicemailworker

import (
	"context"
	"encoding/json"
	"time"

	"bellwether/media/mediaserver/options"
)

const (
	// optionsQuery is for the group that has the mailboxes. The answer is the JSON of callOptions.
	optionsQuery   = "options"
	optionsTimeout = 500 * time.Millisecond
)

// callOptions leaves out the mail server, with its password.
func (s *store) callOptions() options.Options {
	o := s.options()
	return options.Options{Operator: o.Operator, Language: o.Language}
}

// options is that of mediaserver.Config. While the group with the mailboxes does not answer, it is
// that group's last answer.
func (g *group) options() (o options.Options) {
	if g.hasMailboxes() {
		return g.store.callOptions()
	}
	ctx, cancel := context.WithTimeout(g.ctx, optionsTimeout)
	defer cancel()
	if reply, err := g.askMailboxes(ctx, []byte(optionsQuery)); err == nil && json.Unmarshal(reply, &o) == nil {
		g.lastOptions.Store(o)
	}
	o, _ = g.lastOptions.Load().(options.Options)
	return o
}
