package voicemailworker

import (
	"context"
	"time"
)

const (
	// languageQuery is for the group that has the mailboxes, and with them the options.
	languageQuery   = "language"
	languageTimeout = time.Second
)

// roomLanguage is that of mediaserver.Config. While the group with the options does not answer, it
// is that group's last answer.
func (g *group) roomLanguage() string {
	holder, _ := g.env.State().VoicemailGroup()
	if holder.ID == g.env.Group.ID {
		return g.store.options().Language
	}
	ctx, cancel := context.WithTimeout(g.ctx, languageTimeout)
	defer cancel()
	if reply, err := g.env.Query(ctx, holder.ID, []byte(languageQuery)); err == nil {
		g.language.Store(string(reply))
	}
	language, _ := g.language.Load().(string)
	return language
}
