package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/tui/export"
	"bellwether/tui/voicemail"
)

// listMedia completes a command that lists all pages.
func listMedia[T any](a *app, c *cobra.Command, list func(context.Context, api.MediaCatalog, api.MediaListQuery) (T, error), show func(T) error) *cobra.Command {
	q := api.MediaListQuery{Limit: api.MaxPage}
	c.Use, c.Args = "list", exactly()
	c.Flags().StringVar(&q.Match, "match", "", "only those whose user or number contains this `TEXT`")
	offerWords(c, "match")
	return askMediaWithin(a, moveIn, c, func(ctx context.Context, s api.MediaCatalog, _ []string) (T, error) {
		page, err := list(ctx, s, q)
		if ring, ok := s.(ringCatalog); ok {
			a.warnIfPNPartial(ctx, ring, err)
		}
		return page, err
	}, show)
}

func (a *app) voicemailList() *cobra.Command {
	return listMedia(a, &cobra.Command{
		Annotations: runs(onNode | bySSH | onPN),
		Short:       "List the mailboxes, with their use",
		Long: "List the mailboxes, with their use and that of the store. The mailbox of a former subscriber is set aside, as\n" +
			"USER~ID, until its retention ends; show, get, export, delete and remove take that name.",
	}, func(ctx context.Context, s api.MediaCatalog, q api.MediaListQuery) (whole api.MailboxPage, err error) {
		whole.Mailboxes, err = all(ctx, a.lookTimeout(), func(ctx context.Context, after string) ([]api.MailboxSummary, string, error) {
			q.After = after
			page, err := s.Mailboxes(ctx, q)
			whole.Storage = page.Storage
			return page.Mailboxes, page.Next, err
		})
		return whole, err
	}, func(l api.MailboxPage) error {
		if len(l.Mailboxes) == 0 {
			return cmp.Or(a.printLine("No mailbox found; make one with 'bellwether voicemail set'."), a.printStorage(l.Storage))
		}
		t := a.table(a.out, "MAILBOX", "NEW", "MESSAGES", "AUDIO", "PIN", "GREETING", "STATE", "NAME").spared("GREETING", "PIN", "AUDIO").optional("NAME")
		for _, b := range l.Mailboxes {
			t.add(b.User, b.New, fmt.Sprint(b.Messages, " of ", b.MaxMessages), voicemail.Size(b.Bytes), yes(b.HasPIN), greetingKind(b.OwnGreeting), voicemail.State(b, time.Local), b.Name)
		}
		return cmp.Or(t.end(), a.printStorage(l.Storage))
	})
}

func (a *app) attendantList() *cobra.Command {
	return listMedia(a, &cobra.Command{
		Annotations: runs(onNode | bySSH | onPN),
		Short:       "List the attendants, with their use",
	}, func(ctx context.Context, s api.MediaCatalog, q api.MediaListQuery) (whole api.AttendantPage, err error) {
		whole.Attendants, err = all(ctx, a.lookTimeout(), func(ctx context.Context, after string) ([]api.AttendantSummary, string, error) {
			q.After = after
			page, err := s.Attendants(ctx, q)
			whole.Storage = page.Storage
			return page.Attendants, page.Next, err
		})
		return whole, err
	}, func(l api.AttendantPage) error {
		if len(l.Attendants) == 0 {
			return cmp.Or(a.printLine("No attendant found; make one with 'bellwether attendant set'."), a.printStorage(l.Storage))
		}
		var warnings []string
		t := a.table(a.out, "ATTENDANT", "OPEN NOW", "PROMPTS", "AUDIO")
		for _, at := range l.Attendants {
			if t.add(at.Number, yes(at.Open), at.Prompts, voicemail.Size(at.Bytes)); at.Error != "" {
				warnings = append(warnings, at.Error)
			}
			warnings = append(warnings, at.Warnings...)
		}
		return cmp.Or(t.end(), a.printStorage(l.Storage), a.printWithWarnings(warnings))
	})
}

func (a *app) printStorage(s *api.VoicemailStorage) error {
	if s == nil {
		return nil
	}
	return a.printLine("\nStorage: %s", voicemail.Storage(*s))
}

func (a *app) voicemailExport() *cobra.Command {
	return a.exportMedia(&cobra.Command{
		Use: "export [USER]", Short: "Save a mailbox, or all, in a folder",
		Annotations: runs(onNode | onPN),
		Long: "Save a mailbox, or all, in a new folder that only you can read: messages and greetings as WAV files, and the tables\n" +
			"mailboxes.csv and messages.csv. PINs are not exported. Messages stay new for their users.",
		Example: "  bellwether voicemail export 1001\n  bellwether voicemail export -o all-mailboxes",
	}, "voicemail", pnUserArg, export.Mailboxes)
}

func (a *app) attendantExport() *cobra.Command {
	return a.exportMedia(&cobra.Command{
		Use: "export [NUMBER]", Short: "Save an attendant, or all, in a folder",
		Annotations: runs(onNode | onPN),
		Long: "Save an attendant's menu and prompts in a new folder, which attendant set takes back. Without a number each\n" +
			"attendant gets a folder below it. A prompt keeps its name in the menu, and is always WAV.",
		Example: "  bellwether attendant export 100 -o office\n  bellwether attendant set 100 office",
	}, "attendant", attendantArg, export.Attendants)
}

func (a *app) exportMedia(c *cobra.Command, prefix, arg string, write func(ctx context.Context, s api.MediaCatalog, name, folder string) (export.Result, error)) *cobra.Command {
	var folder string
	c.Flags().StringVarP(&folder, "output", "o", "", "the new `FOLDER` (default: "+prefix+"-DATE-TIME)")
	c.Args = func(c *cobra.Command, args []string) error {
		switch {
		case folder == "-":
			return usagef("an export has several files; name a folder")
		case len(args) == 0:
			return nil
		case args[0] == "":
			return usagef("the name is empty; leave it out to export all")
		}
		return exactly(arg)(c, args)
	}
	return askMediaWithin(a, 24*time.Hour, c, func(ctx context.Context, s api.MediaCatalog, args []string) (export.Result, error) {
		return write(ctx, s, strings.Join(args, ""), cmp.Or(folder, prefix+time.Now().Format("-20060102-150405")))
	}, func(r export.Result) error { return a.printLine("%s", clean(r.String())) })
}

// printAdded tells of the workers that the first mailbox or attendant has added.
func (a *app) printAdded(workers []api.AddedWorker) error {
	if len(workers) == 0 {
		return nil
	}
	return a.printLine("%s\nphones must be able to reach voicemail.rtp_ports there", clean(api.DescribeAdded(workers)))
}

func (a *app) warnIfPNPartial(ctx context.Context, ring ringCatalog, listErr error) {
	if c, err := ring.pn.Admin(ctx); err == nil { // the list stands without it
		defer c.Close()
		a.warnIfPartial(ctx, c, "", listErr)
	}
}
