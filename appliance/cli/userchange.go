package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/controller/provisioning"
	"bellwether/tui/voicemail"
)

// nextUser is the step after a setup.
const nextUser = "  sudo bellwether user add 21 --name 'Front desk'\n    (prints what to enter in the phone)\n" +
	"  or set up a whole office: /usr/share/doc/bellwether/guides/office.md\n"

// userFlags are those of user add and user set.
type userFlags struct {
	name                       *string
	mailbox, askPIN, pinStdin  bool
	askPassword, passwordStdin bool

	box      api.MailboxChange
	caller   api.CallerChange
	services api.ServicesChange
	details  api.UserDetails
}

func (f *userFlags) add(cmd *cobra.Command) {
	flags := cmd.Flags()
	changeFlag(cmd, &f.name, parseName, "name", "the `NAME` that phones, lists and mails show")
	flags.BoolVar(&f.mailbox, "mailbox", false, "give the user a mailbox")
	flags.Func("email", "`ADDRESSES` that get the mailbox's messages, separated by commas; implies --mailbox", func(value string) error {
		f.box.Email = append(voicemail.SplitList(value), f.box.Email...)
		return nil
	})
	flags.BoolVar(&f.askPIN, "pin", false, "ask for the mailbox's PIN; implies --mailbox")
	flags.BoolVar(&f.pinStdin, "pin-stdin", false, "read that PIN from standard input")
	flags.StringSliceVar(&f.details.PublicNumbers, "number", nil, "public `NUMBERS` that ring the user")
	flags.StringVar(&f.caller.Class, "class", "", "the `CLASS` of numbers that the user may call, or default")
	flags.StringVar(&f.caller.CallerID, "caller-id", "", "the `NUMBER` that outside parties see, or default")
	flags.StringVar(&f.details.Site, "site", "", "in a ring, the `SITE` whose PNs keep the user (at first this PN's)")
	flags.BoolVar(&f.askPassword, "ask-password", false, "ask for a password of your own")
	flags.BoolVar(&f.passwordStdin, "password-stdin", false, "read that password from standard input")
	offerWords(cmd, "email")
	offerWords(cmd, "number")
	offerWords(cmd, "site")
	offerWords(cmd, "class", append(api.CallClasses(), "default")...)
	offerWords(cmd, "caller-id", "default")
	locationFlags(cmd, &f.caller)
}

func parseName(text string) (string, error) { return provisioning.TypedName(text), nil }

// userUpdate returns what the flags say of a user, and asks for the secrets that they name.
func (a *app) userUpdate(ctx context.Context, f *userFlags, s api.NewSubscriber, algorithms provisioning.Algorithms) (u api.SubscriberUpdate, err error) {
	u.NewSubscriber, u.Details = s, f.details
	if f.name != nil {
		u.Name = *f.name
	}
	if f.passwordStdin && f.pinStdin {
		return u, usagef("--password-stdin and --pin-stdin exclude each other; set the PIN afterwards")
	}
	if err := u.Check(); err != nil { // nobody should type a secret for what is refused anyway
		return u, &usageError{err.Error()}
	}
	if f.askPassword || f.passwordStdin {
		password, err := a.password(ctx, u.IMPI, f.passwordStdin, "--password-stdin")
		if err != nil {
			return u, err
		}
		algorithms.SetPassword(&u.NewSubscriber, password)
	}
	if f.askPIN || f.pinStdin {
		if f.box.PIN, err = a.pin(ctx, u.IMPI, f.pinStdin); err != nil {
			return u, err
		}
	}
	if f.mailbox || !reflect.ValueOf(f.box).IsZero() {
		u.Details.Mailbox = &f.box
	}
	if f.caller != (api.CallerChange{}) {
		u.Details.Caller = &f.caller
	}
	if !reflect.ValueOf(f.services).IsZero() {
		u.Details.Services = &f.services
	}
	return u, nil
}

// oneUser does not repeat a second argument, which may be a password.
func oneUser(what string) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) > 1 {
			return usagef("%s takes one user; quote a name with spaces, as in --name 'Front desk'", c.CommandPath())
		}
		return exactly(what)(c, args)
	}
}

func (a *app) userAdd() *cobra.Command {
	var f userFlags
	cmd := &cobra.Command{
		Use: "add NUMBER", Short: "Add a user, with name, mailbox and public number", Args: oneUser("the NUMBER that colleagues dial, such as 21 or alice"),
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Add a user, and print what to enter in the phone. Unless you give a password, it makes a strong one, which is shown only once.\n" +
			"If any part is refused, nothing is stored. If the command is cut off, repeat it.\n" +
			"For a SIM or several identities, use bellwether subscriber add.",
		Example: "  bellwether user add 21 --name 'Front desk'\n" +
			"  bellwether user add 22 --name 'Anna Berg' --email anna@example.org \\\n    --number +49305550122 --class international",
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: a.askWithin(moveIn, func(ctx context.Context, c *api.Client, args []string) error { // time to type
			st, err := c.Status(ctx)
			if err != nil {
				return err
			}
			if strings.ContainsFunc(args[0], unicode.IsSpace) {
				return usagef("%.70q is no number that colleagues can dial; write it as in user add 21 --name 'Front desk'", args[0])
			}
			impi := api.QualifiedIMPI(args[0], st.Domain)
			if provisioning.RealmOf(impi) != st.Domain {
				return usagef("a user is of the domain %s; write only the number, or use bellwether subscriber add", st.Domain)
			}
			u, err := a.userUpdate(ctx, &f, api.NewSubscriber{IMPI: impi, Realm: st.Domain}, nil)
			if err != nil {
				return err
			}
			ctx, cancel := context.WithTimeout(ctx, changeIn)
			defer cancel()
			result, password, err := provisioning.AddUser(ctx, c, u, nil)
			if err != nil {
				return late(err, changeIn)
			}
			account := provisioning.AccountOf(st, impi, nil, password, f.details.Site)
			return a.printChangedUser(changedUser{impi, u.Name, &account, provisioning.Notes(result)}, "is added")
		}),
	}
	f.add(cmd)
	changeFlag(cmd, &f.services.PickupGroup, parseText, "pickup-group", "users with this `NAME` pick up each other's calls")
	return cmd
}

func (a *app) userSet() *cobra.Command {
	var f userFlags
	var newPassword bool
	cmd := &cobra.Command{
		Use: "set USER", Short: "Change a user's name, password, mailbox, numbers or services", Args: oneUser("a USER, such as 21"),
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Change what the flags name, and keep the rest. If any part is refused, nothing is stored. --name '' removes the name.\n" +
			"A new password ends the user's registrations, calls and subscriptions.\n\n" + targetHelp,
		Example:           "  bellwether user set 21 --name Reception --mailbox\n  bellwether user set 21 --new-password\n  bellwether user set 21 --number +49305550121 --forward-busy 22",
		ValidArgsFunction: a.completed(impis),
	}
	cmd.RunE = a.askWithin(moveIn, func(ctx context.Context, c *api.Client, args []string) error { // time to type
		switch {
		case reflect.ValueOf(f).IsZero() && !newPassword:
			return usagef("there is nothing to set; see %s --help", cmd.CommandPath())
		case newPassword && (f.askPassword || f.passwordStdin):
			return usagef("--new-password makes a password; leave it out to give your own")
		}
		return a.setUser(ctx, c, args[0], &f, newPassword)
	})
	f.add(cmd)
	cmd.Flags().BoolVar(&newPassword, "new-password", false, "make a strong password, and print it once")
	cmd.Flags().BoolVar(&f.details.RemoveMailbox, "no-mailbox", false, "remove the mailbox, if it has no messages")
	cmd.Flags().StringSliceVar(&f.details.RemovePublicNumbers, "remove-number", nil, "public `NUMBERS` that no longer ring the user")
	offerWords(cmd, "remove-number")
	a.serviceFlags(cmd, &f.services)
	return cmd
}

func (a *app) setUser(ctx context.Context, c *api.Client, name string, f *userFlags, newPassword bool) error {
	st, err := c.Status(ctx)
	if err != nil {
		return err
	}
	old, err := subscriber(ctx, c, name)
	if e, ok := errors.AsType[*api.Error](err); ok && e.Code == api.NotFound && !strings.Contains(name, ":") {
		old, err = api.Subscriber{IMPI: api.QualifiedIMPI(name, st.Domain)}, nil // an outside HSS may know the user
	}
	if err != nil {
		return err
	}
	s := api.NewSubscriber{IMPI: old.IMPI, NoName: f.name != nil && *f.name == ""}
	var algorithms provisioning.Algorithms
	if newPassword || f.askPassword || f.passwordStdin {
		if old.External {
			return api.Errorf(api.Conflict, "%s is a user of the outside HSS", old.IMPI).Advise("change its secret there")
		}
		s.Realm, algorithms = old.Realm, provisioning.AlgorithmsOf(old)
	}
	u, err := a.userUpdate(ctx, f, s, algorithms)
	if err != nil {
		return err
	}
	out := changedUser{IMPI: old.IMPI, Name: old.Name}
	if f.name != nil {
		out.Name = *f.name
	}
	if newPassword {
		account := provisioning.AccountOf(st, old.IMPI, old.Identities, provisioning.NewPassword(), cmp.Or(f.details.Site, old.Site))
		out.Account = &account
		algorithms.SetPassword(&u.NewSubscriber, account.Password)
	}
	ctx, cancel := context.WithTimeout(ctx, changeIn)
	defer cancel()
	if out.Warnings, err = provisioning.SetUser(ctx, c, u); err != nil {
		return late(err, changeIn)
	}
	return a.printChangedUser(out, "is stored")
}

// changedUser is what user add and user set print.
type changedUser struct {
	IMPI string `json:"impi"`
	Name string `json:"name,omitempty"`
	*provisioning.Account
	Warnings []string `json:"warnings,omitempty"`
}

func (a *app) printChangedUser(u changedUser, state string) error {
	if a.json {
		return a.print(u)
	}
	lines := []string{provisioning.Label(u.IMPI, u.Name) + " " + state}
	if u.Account != nil {
		lines[0] += ". Enter this in the phone:"
		for _, row := range u.Rows() {
			lines = append(lines, fmt.Sprintf("  %-9s %s", row[0], row[1]))
		}
		if u.Password != "" {
			lines = append(lines, "The password is not shown again.")
		}
	}
	return a.printWithWarnings(u.Warnings, lines...)
}

func (a *app) userRemove() *cobra.Command {
	cmd := a.subscriberRemove()
	cmd.Use, cmd.Short, cmd.Args = "remove USER", "Remove a user, with all that is the user's", exactly("a USER, such as 21")
	cmd.Long = "Remove a user, with password, services and registrations. At a terminal it shows all that names the user, and asks.\n" +
		"Calls end within 10 s, except emergency calls. The mailbox is set aside until its retention ends.\n" +
		"The number's next holder gets none of this, and no calls of the groups and routes that named this one."
	cmd.Example = "  bellwether user remove 22 --dry-run\n  bellwether user remove 22"
	return cmd
}
