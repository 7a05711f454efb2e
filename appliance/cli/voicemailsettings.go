package cli

import (
	"cmp"
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/media/mediaserver/email"
	"bellwether/tui/voicemail"
)

func (a *app) voicemailSettings() *cobra.Command {
	return askMedia(a, &cobra.Command{
		Use: "settings", Short: "Show the mail server, the operator and the language", Args: exactly(),
		Annotations: runs(onNode | bySSH | onPN),
	}, func(ctx context.Context, s api.MediaCatalog, _ []string) (api.VoicemailSettings, error) {
		return s.VoicemailSettings(ctx)
	}, a.printVoicemailSettings)
}

func (a *app) printVoicemailSettings(s api.VoicemailSettings) error {
	err := a.printAdded(s.AddedWorkers)
	for _, line := range voicemail.DescribeSettings(s) {
		err = cmp.Or(err, a.printLine("%s", clean(line)))
	}
	return err
}

func (a *app) voicemailConfigure() *cobra.Command {
	var change api.VoicemailSettingsChange
	var passwordStdin bool
	c := askMedia(a, &cobra.Command{
		Use: "configure", Short: "Set the mail server, the operator or the language", Args: exactly(),
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Set what all mailboxes and attendants share. Options that are not given are unchanged, and an empty one is reset.\n" +
			"The certificate of the mail server is always verified. A new server or CA needs the password again.",
		Example: "  bellwether voicemail configure --smtp-server smtp.example.org \\\n" +
			"    --smtp-from pbx@example.org --smtp-user pbx\n" +
			"  bellwether voicemail configure --operator 10 --language fr",
		SuggestFor: []string{"smtp", "email", "operator", "language"},
		PreRunE: func(c *cobra.Command, _ []string) (err error) {
			if change == (api.VoicemailSettingsChange{}) && !passwordStdin {
				return usagef("no setting is given; bellwether voicemail settings shows them")
			}
			if file := change.SMTPCA; file != nil && *file != "" {
				*file, err = a.readMailCA(*file)
			}
			if err == nil && (passwordStdin || change.SMTPUser != nil && *change.SMTPUser != "") {
				change.SMTPPassword, err = a.password(c.Context(), "the mail account", passwordStdin, "--password-stdin")
			}
			return err
		},
	}, func(ctx context.Context, s api.MediaCatalog, _ []string) (api.VoicemailSettings, error) {
		return s.SetVoicemailSettings(ctx, change)
	}, a.printVoicemailSettings)
	optional := func(to **string, name, usage string) {
		c.Flags().Func(name, usage, func(value string) error { *to = &value; return nil })
	}
	optional(&change.Operator, "operator", "the `NUMBER` that 0 reaches during a greeting")
	optional(&change.Language, "language", "`LANGUAGE` of the prompts: en, es, fr, it or ru (initially en)")
	optional(&change.SMTPServer, "smtp-server", "the mail server, as `HOST[:PORT]`")
	optional(&change.SMTPTLS, "smtp-tls", "`MODE`: starttls or implicit (default: implicit at port 465, else starttls)")
	optional(&change.SMTPFrom, "smtp-from", "the sender's `ADDRESS`")
	optional(&change.SMTPUser, "smtp-user", "`NAME` of the login; asks for the password")
	optional(&change.SMTPCA, "smtp-ca", "PEM `FILE` that verifies the mail server, in place of the system's CAs")
	c.Flags().BoolVar(&passwordStdin, "password-stdin", false, "read the password of the login from standard input")
	offerWords(c, "language", api.PromptLanguages()...)
	offerWords(c, "smtp-tls", email.StartTLS, email.ImplicitTLS)
	for _, name := range []string{"operator", "smtp-server", "smtp-from", "smtp-user"} {
		offerWords(c, name)
	}
	return c
}

func (a *app) readMailCA(file string) (string, error) {
	if a.distant != nil {
		return "", usagef("no file is read on the node; give --smtp-ca on the machine itself")
	}
	return voicemail.ReadCA(file)
}

func (a *app) voicemailTestEmail() *cobra.Command {
	return askMedia(a, &cobra.Command{
		Use: "test-email ADDRESS", Short: "Send a test mail, and name the cause of a failure", Args: exactly("an e-mail address"),
		Annotations: runs(onNode | bySSH | onPN),
		Example:     "  bellwether voicemail test-email anna@example.org",
	}, func(ctx context.Context, s api.MediaCatalog, args []string) (api.TestEmail, error) {
		return api.TestEmail{To: args[0]}, s.SendTestEmail(ctx, args[0])
	}, func(t api.TestEmail) error {
		return a.printLine("the mail server has taken a mail for %s", clean(t.To))
	})
}

// recipientFlags adds those of voicemail set that say who else gets the messages.
func recipientFlags(c *cobra.Command, change *api.MailboxChange) {
	list := func(to *[]string, name, usage string) {
		c.Flags().Func(name, usage, func(value string) error { *to = append(voicemail.SplitList(value), *to...); return nil })
		offerWords(c, name)
	}
	list(&change.Email, "email", "`ADDRESSES` that get each message, separated by commas; '' is none")
	list(&change.Members, "members", "`USERS` who share the mailbox and its lamp, separated by commas; '' is none")
	c.Flags().BoolFunc("email-only", "delete a message once it is mailed; --email-only=false keeps it", func(value string) error {
		only, err := strconv.ParseBool(value)
		change.EmailOnly = &only
		return err
	})
}

func (a *app) printRecipients(b api.Mailbox) (err error) {
	for _, line := range append(voicemail.Locks(b), voicemail.Recipients(b)...) {
		err = cmp.Or(err, a.printLine("%s", clean(line)))
	}
	return err
}
