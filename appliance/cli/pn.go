package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"bellwether/appliance/ops/p2p"
	"bellwether/controller/api"
	"bellwether/media/mediaserver/filestore"
)

const pnUserArg = "a user, such as 1001"

func (a *app) pn() *cobra.Command {
	dir := new(string)
	c := group("pn", "Run a P2P-SIP ring, which needs no controllers", []string{"p2p", "ring", "chord"},
		a.pnFound(dir), a.pnJoin(dir), a.pnRun(dir), a.pnToken(dir), a.pnList(dir), a.pnSet(dir), a.pnLookup(dir), a.pnSRV(dir), a.pnLeave(dir), a.pnPromote(dir), a.pnRemove(dir), a.pnCA(dir), a.pnTUI(dir))
	c.PersistentFlags().StringVar(dir, "dir", pnDir(), "the PN's `DIRECTORY`; also $"+pnDirVariable)
	return c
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
		names := l.Names()
		t := a.table(a.out, "PN", "SITE", "STATE", "TIER", "SIP", "SHARE", "USERS", "REPLICAS", "CALL RECORDS", "AUDIO", "TRAFFIC").optional("SITE").
			spared("TRAFFIC", "AUDIO", "CALL RECORDS", "REPLICAS", "SHARE")
		for _, m := range l.PNs {
			if m.Site == m.Address {
				m.Site = ""
			}
			tier := m.Tier
			if m.AttachedTo != "" {
				tier += ", at " + names.Of(m.AttachedTo)
			} else if m.Cluster {
				tier += ", of the cluster"
			}
			audio := ""
			if s := m.Storage; s != nil {
				audio = fmt.Sprintf("%d of %d MB", (s.Bytes+1<<20-1)>>20, (s.Limit+1<<20-1)>>20)
				for _, line := range filestore.Warnings(*s) {
					a.warn(names.Of(m.Address) + ": " + line)
				}
			}
			if m.Up {
				t.add(names.Of(m.Address), m.Site, "up", tier, m.SIP.String(), fmt.Sprintf("%.0f%%", 100*m.Share), m.Users, m.Replicas, m.CallRecords, audio, m.TrafficText())
			} else {
				t.add(names.Of(m.Address), m.Site, "down", "", "", "", "", "", "", "", "")
			}
		}
		if err := t.end(); err != nil {
			return err
		}
		return a.printCuts(l.Cuts, names)
	})
}

func (a *app) pnLookup(dir *string) *cobra.Command {
	var names api.PNNames
	return askPN(a, dir, &cobra.Command{
		Use: "lookup USER", Short: "Show a user's owner, the lookup path, and the user's phones", Args: exactly(pnUserArg), SuggestFor: []string{"find"},
		Annotations: runs(onPN),
		Example:     "  bellwether pn lookup 21",
	}, func(ctx context.Context, c p2p.Client, args []string) (api.RingUser, error) {
		r, _ := c.Ring(ctx) // without it the PNs are shown by address
		names = r.Names()
		return c.LookupUser(ctx, args[0])
	},
		func(u api.RingUser) error {
			way := "this PN"
			for _, hop := range u.Hops {
				way += " → " + names.Of(hop)
			}
			if err := a.printLine("User   %s\nOwner  %s, SIP at %v\nHops   %s\n", clean(u.AOR), names.Of(u.Owner), u.SIP, way); err != nil {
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
				t.add(c.URI, names.Of(c.PN), c.Transport, c.Source.String(), fmt.Sprint(c.Expires, "s"))
			}
			return t.end()
		})
}
