package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/controller/provisioning"
)

func (a *app) subscriberPassword() *cobra.Command {
	var secret secretFlags
	c := &cobra.Command{
		Use: "password IMPI", Short: "Set the password of a subscriber",
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Set the password of a subscriber, named by its IMPI, its short name or a public identity. Its identities\n" +
			"and its SIM are unchanged. The command prompts for the password, and sends only its hashes.\n" +
			"A new password ends the user's registrations, calls and subscriptions.",
		Example: "  bellwether subscriber password 1001\n  pass show 1001 | bellwether subscriber password 1001 --password-stdin",
		Args: func(c *cobra.Command, args []string) error {
			if len(args) > 1 { // probably the password, so it is not repeated
				return usagef("%s takes only the subscriber; %s", c.CommandPath(), aboutPasswords)
			}
			return exactly("the IMPI or a public identity of a subscriber")(c, args)
		},
		RunE: a.askWithin(moveIn, func(ctx context.Context, c *api.Client, args []string) error { // time to type
			return a.setPassword(ctx, c, args[0], secret)
		}),
		ValidArgsFunction: a.completed(impis),
	}
	c.Flags().BoolVar(&secret.password, "password-stdin", false, "read the password from standard input")
	c.Flags().Var(&secret.algorithms, "algorithm", "`NAME` of the digest algorithm, MD5 or SHA-256 (default: unchanged)")
	return c
}

func (a *app) setPassword(ctx context.Context, c *api.Client, name string, secret secretFlags) error {
	if _, attended := a.terminal(); !attended && !secret.password {
		return usagef("there is no terminal to ask for a password at; give --password-stdin")
	}
	old, err := subscriber(ctx, c, name)
	if err != nil {
		return err
	}
	if len(secret.algorithms) == 0 {
		secret.algorithms = provisioning.AlgorithmsOf(old)
	}
	s := api.NewSubscriber{IMPI: old.IMPI, Realm: old.Realm, Identities: old.Identities, Keep: true, Was: old.Revision}
	if err := a.secret(ctx, secret, &s); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, changeIn)
	defer cancel()
	result, err := c.PutSubscriber(ctx, s, true)
	if err != nil {
		return late(err, changeIn)
	}
	for _, warning := range result.Warnings {
		a.warn(warning)
	}
	a.warn(provisioning.ShortNameWarning(ctx, c, s))
	if a.json {
		return a.print(struct {
			IMPI string `json:"impi"`
		}{s.IMPI})
	}
	_, err = fmt.Fprintf(a.out, "the password of %s is set\n", clean(s.IMPI))
	return err
}

// warn prints a warning about a change that succeeded; "" is none.
func (a *app) warn(text string) {
	if text != "" {
		_, _ = fmt.Fprintln(a.err, clean(text)) // the change stands either way
	}
}

// printUserNames says with which digest user names a subscriber's password works.
func (a *app) printUserNames(s api.Subscriber) error {
	if len(s.Algorithms) == 0 {
		return nil
	}
	text := "User name for authentication: " + clean(strings.Join(s.UserNames, " or "))
	if missing := provisioning.MissingUserName(s); missing != "" {
		text = fmt.Sprintf("No hash is stored for the user name %s. Only a new password enables that name:\n  bellwether subscriber password %s",
			clean(missing), api.ShellQuote(s.IMPI))
	}
	_, err := fmt.Fprintf(a.out, "\n%s\n", text)
	return err
}
