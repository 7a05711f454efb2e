package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"bellwether/appliance/ops/p2p"
	"bellwether/controller/api"
	"bellwether/media/mediaserver/filestore"
)

const (
	pnDirVariable = "BELLWETHER_PN_DIR"
	defaultPNDir  = p2p.DefaultDir
	workerPNDir   = "/var/lib/bellwether/" + p2p.WorkerDir
	pnUserArg     = "a user, such as 1001"
)

func (a *app) pn() *cobra.Command {
	dir := new(string)
	c := group("pn", "Run a P2P-SIP ring, which needs no controllers", []string{"p2p", "ring", "chord"},
		a.pnFound(dir), a.pnJoin(dir), a.pnRun(dir), a.pnToken(dir), a.pnList(dir), a.pnLookup(dir), a.pnSRV(dir), a.pnLeave(dir), a.pnPromote(dir), a.pnForget(dir), a.pnRemove(dir), a.pnCA(dir), a.pnTUI(dir),
		group("subscriber", "Add, list and remove the ring's subscribers", []string{"user"}, a.pnSubscriberAdd(dir), a.pnSubscriberList(dir), a.pnSubscriberRemove(dir)))
	c.PersistentFlags().StringVar(dir, "dir", pnDir(), "the PN's `DIRECTORY`; also $"+pnDirVariable)
	return c
}

// pnDir returns the directory of this machine's PN, which may be a worker of its node.
func pnDir() string {
	dir := defaultPNDir
	if _, err := p2p.Load(dir); errors.Is(err, p2p.ErrNoPN) {
		if _, err := os.Stat(workerPNDir); err == nil {
			dir = workerPNDir
		}
	}
	return cmp.Or(os.Getenv(pnDirVariable), dir)
}

func advisePN(err error) error {
	if errors.Is(err, p2p.ErrNoPN) {
		return fmt.Errorf("%w; give its --dir, which for a pn worker is the folder pn in node.data_dir, or make one with bellwether pn found or pn join", err)
	}
	return err
}

// askPN completes a command that asks the running PN. With --json the result is printed,
// and else show is called with it.
func askPN[T any](a *app, dir *string, c *cobra.Command, ask func(context.Context, p2p.Client, []string) (T, error), show func(T) error) *cobra.Command {
	c.ValidArgsFunction = cobra.NoFileCompletions
	c.RunE = func(c *cobra.Command, args []string) error {
		ctx, cancel := context.WithTimeout(c.Context(), moveIn)
		defer cancel()
		result, err := ask(ctx, p2p.Client{Dir: *dir}, args)
		switch {
		case err != nil:
			return advisePN(err)
		case a.json:
			return a.print(result)
		}
		return show(result)
	}
	return c
}

func (a *app) printLine(format string, args ...any) error {
	_, err := fmt.Fprintf(a.out, format+"\n", args...)
	return err
}

func listPNs(ctx context.Context, c p2p.Client, _ []string) (api.Ring, error) { return c.Ring(ctx) }

func (a *app) pnList(dir *string) *cobra.Command {
	return askPN(a, dir, &cobra.Command{
		Use: "list", Short: "List the PNs, with their share of the users", Args: exactly(), SuggestFor: []string{"status", "show"},
		Annotations: runs(onPN),
		Long: "List the PNs that this one knows. SHARE is a PN's part of the identifier space, USERS are those that it owns,\n" +
			"and REPLICAS those that it stores for other PNs. CALL RECORDS are queued on its disk for the cluster.\n" +
			"AUDIO is that of mailboxes and attendants, and how much its disk has room for.\n" +
			"TRAFFIC is that of its links to the other PNs, both ways, in the last minute; the audio of calls is not in it.\n" +
			"A second table lists the pairs of PNs without a direct link, and the PN that forwards between them.",
	}, listPNs, func(l api.Ring) error {
		t := a.table(a.out, "PN", "STATE", "TIER", "SIP", "SHARE", "USERS", "REPLICAS", "CALL RECORDS", "AUDIO", "TRAFFIC")
		for _, m := range l.PNs {
			tier := m.Tier
			if m.AttachedTo != "" {
				tier += ", at " + m.AttachedTo
			} else if m.Cluster {
				tier += ", of the cluster"
			}
			audio := ""
			if s := m.Storage; s != nil {
				audio = fmt.Sprintf("%d of %d MB", (s.Bytes+1<<20-1)>>20, (s.Limit+1<<20-1)>>20)
				for _, line := range filestore.Warnings(*s) {
					a.warn(m.Address + ": " + line)
				}
			}
			if m.Up {
				t.add(m.Address, "up", tier, m.SIP.String(), fmt.Sprintf("%.0f%%", 100*m.Share), m.Users, m.Replicas, m.CallRecords, audio, m.TrafficText())
			} else {
				t.add(m.Address, "down", "", "", "", "", "", "", "", "")
			}
		}
		if err := t.end(); err != nil {
			return err
		}
		return a.printCuts(l.Cuts)
	})
}

func (a *app) pnLookup(dir *string) *cobra.Command {
	return askPN(a, dir, &cobra.Command{
		Use: "lookup USER", Short: "Show a user's owner, the lookup path, and the user's phones", Args: exactly(pnUserArg), SuggestFor: []string{"find"},
		Annotations: runs(onPN),
	}, func(ctx context.Context, c p2p.Client, args []string) (api.RingUser, error) {
		return c.LookupUser(ctx, args[0])
	},
		func(u api.RingUser) error {
			way := "this PN"
			for _, hop := range u.Hops {
				way += " → " + hop
			}
			if err := a.printLine("User   %s\nOwner  %s, SIP at %v\nHops   %s\n", clean(u.AOR), u.Owner, u.SIP, way); err != nil {
				return err
			}
			switch {
			case !u.Subscriber:
				return a.printLine("The user is not a subscriber.")
			case len(u.Contacts) == 0:
				return a.printLine("No phone is registered.")
			}
			t := a.table(a.out, "CONTACT", "FLOW AT", "TRANSPORT", "SOURCE", "EXPIRES")
			for _, c := range u.Contacts {
				t.add(c.URI, c.PN, c.Transport, c.Source.String(), fmt.Sprint(c.Expires, "s"))
			}
			return t.end()
		})
}

func (a *app) pnForget(dir *string) *cobra.Command {
	return askPN(a, dir, &cobra.Command{
		Use: "forget ADDRESS", Short: "Forget a PN that is permanently down", Args: exactly("a PN as pn list shows it"),
		Annotations: runs(onPN),
		Long:        "Remove a PN that is down from the member lists of all running PNs. It keeps its certificate, and rejoins if started;\n'bellwether pn remove' locks it out.",
	}, func(ctx context.Context, c p2p.Client, args []string) (string, error) {
		return args[0], c.Forget(ctx, args[0])
	},
		func(address string) error { return a.printLine("%s is forgotten", address) })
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
