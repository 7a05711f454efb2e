package voicemail

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/form"
	"bellwether/tui/view"
)

// Restore gives the messages of a mailbox that is set aside to a user, or with "" to the holder of its number.
func Restore(ctx context.Context, source api.VoicemailSource, mailbox, to string) (api.Mailbox, error) {
	aside, err := source.Mailbox(ctx, mailbox) // a number without a holder stands for its last mailbox
	if err != nil {
		return aside, err
	}
	number, id := api.CutSetAside(aside.User)
	if id == "" || !exists(aside) {
		return aside, api.Errorf(api.NotFound, "%.80q is no mailbox that is set aside", mailbox).Advise("take its name from 'bellwether voicemail list'")
	}
	return source.SetMailbox(ctx, cmp.Or(to, number), api.MailboxChange{Restore: aside.User})
}

func restoreForm(source api.VoicemailSource, mailbox string) view.Open {
	const user = "user"
	number, _ := api.CutSetAside(strings.TrimPrefix(mailbox, "sip:"))
	return modal(form.Spec{
		Title: "restore a mailbox", Verb: "restore", Changes: api.Administrator, Within: time.Minute,
		Note:   "The messages of " + draw.Clean(mailbox) + " join those of a user.",
		Fields: []form.Field{{Name: user, Label: "User", Hint: draw.Clean(number)}},
		Send: func(ctx context.Context, _ *api.Client, v form.Values) (any, error) {
			box, err := Restore(ctx, source, mailbox, strings.TrimSpace(v[user]))
			return fmt.Sprintf("the messages are in the mailbox of %s", box.User), err
		},
	})
}
