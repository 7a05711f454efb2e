package cli

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/tui/voicemail"
)

func (a *app) voicemailRestore() *cobra.Command {
	var to string
	c := askMedia(a, &cobra.Command{
		Use: "restore MAILBOX", Short: "Give a mailbox that is set aside to a user", Args: exactly("a MAILBOX that is set aside, as voicemail list shows it"),
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Move the messages of a mailbox that is set aside into the mailbox of a user, who gets one if there is none.\n" +
			"They join the messages that are there. The old PIN does not return.",
		Example:    "  bellwether voicemail restore 1001@example.org~k3q7ma\n  bellwether voicemail restore 1001@example.org~k3q7ma --to 1002",
		SuggestFor: []string{"return", "move", "undelete"},
	}, func(ctx context.Context, s api.MediaCatalog, args []string) (api.Mailbox, error) {
		return voicemail.Restore(ctx, s, args[0], to)
	}, func(b api.Mailbox) error { return cmp.Or(a.printAdded(b.AddedWorkers), a.printMailbox(b)) })
	c.Flags().StringVar(&to, "to", "", "the `USER` who gets the messages (default: who has the mailbox's number now)")
	return c
}
