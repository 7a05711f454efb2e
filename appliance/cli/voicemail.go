package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/cscf/service"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/voicemail"
	"bellwether/tui/export"
)

const messageArg = "the ID of a message, as voicemail show lists it"

func (a *app) voicemail() *cobra.Command {
	return ofMedia(group("voicemail", "Manage the mailboxes and messages", []string{"mailbox", "mailboxes", "vm"},
		a.voicemailList(), a.voicemailSet(), a.voicemailShow(), a.voicemailGet(), a.voicemailExport(), a.voicemailDelete(), a.voicemailRemove(),
		a.voicemailRestore(), a.voicemailSettings(), a.voicemailConfigure(), a.voicemailTestEmail()))
}

func (a *app) voicemailSet() *cobra.Command {
	var change api.MailboxChange
	var askPIN, pinStdin bool
	var greeting string
	var ring time.Duration
	var cutOff []string
	c := askMedia(a, &cobra.Command{
		Use: "set USER", Short: "Give a subscriber or a group a mailbox, or change it", Args: exactly(pnUserArg),
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Give a subscriber a mailbox, or change it. Options that are not given are unchanged. The mailbox takes a call when\n" +
			"the user is busy, does not answer, or is not registered. The user's phones reach it at " + service.OwnMailboxCode + "; with a PIN any\n" +
			"phone does, at " + service.AnyMailboxCode + ".",
		Example:    "  bellwether voicemail set 1001 --pin\n  bellwether voicemail set 1001 --ring 15s --greeting hello.wav\n  bellwether voicemail set 60 --members 21,22 --email sales@example.org",
		SuggestFor: []string{"add", "enable", "pin"},
		PreRunE: func(c *cobra.Command, args []string) (err error) {
			given := c.Flags().Changed
			switch {
			case given("ring") && (ring < time.Second || ring%time.Second != 0):
				return usagef("--ring is %v; write whole seconds, such as 20s", ring)
			case given("max-messages") && change.MaxMessages < 1, given("keep-days") && change.RetentionDays < 1:
				return usagef("--max-messages and --keep-days begin at 1; bellwether voicemail remove turns a mailbox off")
			case given("greeting") && a.distant != nil:
				return usagef("no file is read on the node; give --greeting on the machine itself")
			case given("greeting"):
				change.Greeting, err = a.readAudio(c.Context(), greeting, voicemail.MaxGreeting)
			}
			if change.RingSeconds = int(ring / time.Second); err == nil && (askPIN || pinStdin) {
				change.PIN, err = a.pin(c.Context(), args[0], pinStdin)
			}
			return err
		},
	}, func(ctx context.Context, s api.MediaCatalog, args []string) (api.Mailbox, error) {
		if err := mediaserver.CheckMailboxChange(change); err != nil { // before it adds workers
			return api.Mailbox{}, err
		}
		b, err := s.SetMailbox(ctx, args[0], change)
		if err == nil && b.Full {
			cutOff = deadEnds(ctx, s, api.NumberQuery{FullMailbox: b.User}).Warnings()
		}
		return b, err
	}, func(b api.Mailbox) error {
		return cmp.Or(a.printAdded(b.AddedWorkers), a.printMailbox(b), a.printWithWarnings(cutOff))
	})
	f := c.Flags()
	f.BoolVar(&askPIN, "pin", false, "ask for a new PIN of 4 to 12 digits")
	f.BoolVar(&pinStdin, "pin-stdin", false, "read the new PIN from standard input")
	f.DurationVar(&ring, "ring", 0, "`TIME` that the phones ring before the mailbox answers (initially 20s)")
	f.IntVar(&change.MaxMessages, "max-messages", 0, "`NUMBER` of messages from which a heard or mailed one makes room (initially 20)")
	f.IntVar(&change.RetentionDays, "keep-days", 0, "`DAYS` after which a heard or mailed message is deleted (initially 30)")
	f.StringVar(&greeting, "greeting", "", "WAV, MP3 or M4A `FILE` that callers hear")
	f.BoolVar(&change.StockGreeting, "stock-greeting", false, "restore the stock greeting")
	recipientFlags(c, &change)
	return c
}

// pin reads a new PIN from standard input, or asks for it.
func (a *app) pin(ctx context.Context, user string, stdin bool) (pin string, err error) {
	tty, ok := a.terminal()
	switch {
	case stdin:
		pin, err = readSecret(a.in)
	case !ok:
		return "", usagef("there is no terminal to ask for a PIN at; give --pin-stdin")
	default:
		answers, err := a.prompt(ctx, tty, "PIN of "+clean(user)+": ", "Again: ")
		if err != nil {
			return "", err
		}
		if pin = answers[0]; pin != answers[1] {
			return "", errors.New("the PINs differ; try again")
		}
	}
	if pin = strings.TrimSpace(strings.TrimPrefix(pin, "\ufeff")); err == nil && pin == "" {
		err = errors.New("the PIN is empty; give 4 to 12 digits")
	}
	return pin, err
}

func (a *app) voicemailShow() *cobra.Command {
	return askMedia(a, &cobra.Command{
		Use: "show USER", Short: "Show a mailbox with its messages", Args: exactly(pnUserArg), SuggestFor: []string{"status"},
		Annotations: runs(onNode | bySSH | onPN),
		Example:     "  bellwether voicemail show 21",
	}, func(ctx context.Context, s api.MediaCatalog, args []string) (api.Mailbox, error) {
		return s.Mailbox(ctx, args[0])
	}, a.printMailbox)
}

func (a *app) printMailbox(b api.Mailbox) error {
	if !b.Enabled && len(b.Messages) == 0 {
		return a.printLine("%s has no mailbox; make one with bellwether voicemail set", clean(b.User))
	}
	name := clean(b.User)
	if b.Name != "" {
		name += " (" + clean(b.Name) + ")"
	}
	if !b.SetAsideUntil.IsZero() {
		name += ", set aside until " + stamp(b.SetAsideUntil)
	}
	pin := yes(b.HasPIN)
	if b.TrivialPIN {
		pin += ", but too simple to hear the messages from outside"
	}
	use := fmt.Sprint(len(b.Messages), " of ", b.MaxMessages)
	if b.Full {
		use += ", full: callers are turned away until one is heard or mailed"
	}
	err := a.printLine("Mailbox    %s\nRing       %s\nPIN        %s\nGreeting   %s\nKeep days  %d\nMessages   %s",
		name, flagTime(b.RingSeconds), pin, greetingKind(b.OwnGreeting), b.RetentionDays, use)
	if err = cmp.Or(err, a.printRecipients(b)); err != nil || len(b.Messages) == 0 {
		return err
	}
	if err := a.printLine(""); err != nil {
		return err
	}
	t := a.table(a.out, "ID", "RECEIVED", "LENGTH", "NEW", "FROM").keyed("ID")
	for _, m := range b.Messages {
		t.add(m.ID, stamp(m.Received), fmt.Sprintf("%.0fs", m.Seconds), yes(!m.Heard), m.From)
	}
	return t.end()
}

func greetingKind(own bool) string {
	if own {
		return "own"
	}
	return "stock"
}

func findMessage(ctx context.Context, s api.MediaCatalog, user, id string) (api.VoiceMessage, error) {
	b, err := s.Mailbox(ctx, user)
	if err != nil {
		return api.VoiceMessage{}, err
	}
	if i := slices.IndexFunc(b.Messages, func(m api.VoiceMessage) bool { return strings.EqualFold(m.ID, id) }); i >= 0 {
		return b.Messages[i], nil
	}
	return api.VoiceMessage{}, api.Errorf(api.NotFound, "%s has no message %.40q", b.User, id).Advise("see bellwether voicemail show")
}

func (a *app) voicemailGet() *cobra.Command {
	type saved struct {
		api.VoiceMessage
		File string `json:"file"`
	}
	var output string
	c := askMedia(a, &cobra.Command{
		Use: "get USER ID", Short: "Save a message as a WAV file", Args: exactly(pnUserArg, messageArg),
		Annotations: runs(onNode | bySSH | onPN),
		Long:        "Save a message as a new WAV file that only you can read. The message stays new for its user.",
		Example:     "  bellwether voicemail get 1001 q3k7m2ab -o - | aplay",
		SuggestFor:  []string{"play", "save", "download"},
		PreRunE: func(*cobra.Command, []string) error {
			switch {
			case output == "-" && a.json:
				return usagef("--json and --output - both want standard output; name a file")
			case output != "-" && a.distant != nil:
				return usagef("no file is written on the node; write --output - and send the output into a file of yours")
			}
			return nil
		},
	}, func(ctx context.Context, s api.MediaCatalog, args []string) (saved, error) {
		m, err := findMessage(ctx, s, args[0], args[1])
		if err != nil {
			return saved{}, err
		}
		audio, err := s.VoiceMessage(ctx, args[0], m.ID)
		file := cmp.Or(output, "voicemail-"+m.Received.Local().Format("20060102-150405")+".wav")
		switch {
		case err != nil:
		case file == "-":
			_, err = a.out.Write(audio)
		default:
			err = export.Create(file, audio)
		}
		return saved{m, file}, err
	}, func(m saved) error {
		if m.File == "-" {
			return nil
		}
		return a.printLine("message %s is in %s", clean(m.ID), clean(m.File))
	})
	c.Flags().StringVarP(&output, "output", "o", "", "the `FILE`; - is standard output (default: voicemail-DATE-TIME.wav)")
	return c
}

func (a *app) voicemailDelete() *cobra.Command {
	return askMedia(a, &cobra.Command{
		Use: "delete USER ID", Short: "Delete a message", Args: exactly(pnUserArg, messageArg),
		Annotations: runs(onNode | bySSH | onPN),
		Example:     "  bellwether voicemail delete 21 q3k7m2ab",
	}, func(ctx context.Context, s api.MediaCatalog, args []string) (api.VoiceMessage, error) {
		m, err := findMessage(ctx, s, args[0], args[1])
		if err != nil {
			return m, err
		}
		return m, s.DeleteVoiceMessage(ctx, args[0], m.ID)
	}, func(m api.VoiceMessage) error { return a.printLine("message %s is deleted", clean(m.ID)) })
}

func (a *app) voicemailRemove() *cobra.Command {
	var force bool
	var cutOff []string
	c := askMedia(a, &cobra.Command{
		Use: "remove USER", Short: "Remove a mailbox", Args: exactly(pnUserArg), SuggestFor: []string{"disable"},
		Annotations: runs(onNode | bySSH | onPN),
		Example:     "  bellwether voicemail remove 21\n  bellwether voicemail remove 21 --force    # with its messages",
	}, func(ctx context.Context, s api.MediaCatalog, args []string) (api.Mailbox, error) {
		b, err := s.Mailbox(ctx, args[0])
		if err != nil {
			return b, err
		}
		if n := len(b.Messages); n > 0 && !force {
			return b, api.Errorf(api.Conflict, "the mailbox of %s has %d message%s", b.User, n, ending(n)).Advise("delete them first").OrForce()
		}
		cutOff = deadEnds(ctx, s, api.NumberQuery{WithoutMailbox: b.User}).Warnings()
		return b, s.RemoveMailbox(ctx, args[0])
	}, func(b api.Mailbox) error { return a.printWithWarnings(cutOff, "the mailbox of "+b.User+" is removed") })
	c.Flags().BoolVar(&force, "force", false, "also delete its messages")
	return c
}
