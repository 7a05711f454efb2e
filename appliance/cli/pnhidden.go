package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"bellwether/appliance/ops/p2p"
	"bellwether/controller/api"
)

// The help leaves these released commands out, since pn remove and user do their jobs.

func (a *app) pnForget(dir *string) *cobra.Command {
	return askPN(a, dir, &cobra.Command{
		Use: "forget PN", Short: "Forget a PN that is permanently down", Args: exactly(pnArg), Hidden: true,
		Annotations: runs(onPN),
		Long:        "Remove a PN that is down from the member lists of all running PNs. It keeps its certificate, and rejoins if started;\n'bellwether pn remove' locks it out.",
	}, func(ctx context.Context, c p2p.Client, args []string) (string, error) {
		r, err := c.Ring(ctx)
		if err != nil {
			return "", err
		}
		address := r.Names().Address(args[0])
		return address, c.Forget(ctx, address)
	},
		func(address string) error { return a.printLine("%s is forgotten", address) })
}

func (a *app) pnSubscribers(dir *string) *cobra.Command {
	c := group("subscriber", "Add, list and remove the ring's subscribers", nil, a.pnSubscriberAdd(dir), a.pnSubscriberList(dir), a.pnSubscriberRemove(dir))
	c.Hidden, c.Long = true, "For scripts that have these commands. Otherwise use 'bellwether user'."
	return c
}

func (a *app) pnSubscriberAdd(dir *string) *cobra.Command {
	var stdin, existed bool
	c := askPN(a, dir, &cobra.Command{
		Use: "add USER", Short: "Add a subscriber, or set its password", Args: exactly(pnUserArg), SuggestFor: []string{"password"},
		Annotations: runs(onPN),
		Long:        "Add a subscriber to the ring, at any PN, or set its password. The password is asked for; only hashes are stored.",
		Example:     "  bellwether pn subscriber add 1001",
	}, func(ctx context.Context, c p2p.Client, args []string) (api.RingUser, error) {
		u, err := c.LookupUser(ctx, args[0])
		if err != nil {
			return u, err
		}
		var warnings []string
		password, err := a.password(ctx, u.AOR, stdin, "--password-stdin")
		if err == nil {
			warnings = ringClashes(ctx, c, u.AOR)
			u, err = c.SetPassword(ctx, u.AOR, password)
		}
		if err == nil {
			err = a.printWithWarnings(warnings)
		}
		existed, u.Subscriber = u.Subscriber, true
		return u, err
	}, func(u api.RingUser) error {
		if existed {
			return a.printLine("%s has a new password", clean(u.AOR))
		}
		return a.printLine("%s is added", clean(u.AOR))
	})
	c.Flags().BoolVar(&stdin, "password-stdin", false, "read the password from standard input")
	return c
}

func (a *app) pnSubscriberRemove(dir *string) *cobra.Command {
	var force bool
	c := askPN(a, dir, &cobra.Command{
		Use: "remove USER", Short: "Remove a subscriber with its registrations and its mailbox", Args: exactly(pnUserArg),
		Annotations: runs(onPN),
	}, func(ctx context.Context, c p2p.Client, args []string) (api.RingUser, error) {
		u, err := c.Remove(ctx, args[0], force)
		if err == nil && !u.Subscriber {
			err = fmt.Errorf("%s is not a subscriber", clean(u.AOR))
		}
		return u, err
	}, func(u api.RingUser) error { return a.printLine("%s is removed", clean(u.AOR)) })
	c.Flags().BoolVar(&force, "force", false, "even if its mailbox has messages")
	return c
}

func (a *app) pnSubscriberList(dir *string) *cobra.Command {
	return askPN(a, dir, &cobra.Command{Use: "list", Annotations: runs(onPN), Short: "List the subscribers", Args: exactly()},
		func(ctx context.Context, c p2p.Client, _ []string) ([]string, error) { return c.Subscribers(ctx) },
		func(users []string) error {
			t := a.table(a.out, "SUBSCRIBER")
			for _, user := range users {
				t.add(user)
			}
			return t.end()
		})
}
