package cli

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

func (a *app) bans() *cobra.Command {
	c := plural(group("ban", "Ban and allow addresses", []string{"block", "firewall", "blacklist", "whitelist", "flood"}, a.banAdd(), a.banRemove()), "bans", a.banList())
	c.Args = func(c *cobra.Command, args []string) error {
		if len(args) > 0 {
			if _, err := api.ParsePrefix(args[0]); err == nil {
				return usagef("there is no command %q; use bellwether ban add %s", "ban "+args[0], args[0])
			}
		}
		return noSuchCommand(c, args)
	}
	return c
}

func (a *app) banList() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List banned and allowed addresses", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		Long: "List the addresses that operators banned or allowed on all nodes, then each node's automatic bans for\n" +
			"exceeding a limit. HITS counts the messages and connections that a ban refused.",
		RunE: show(a, func(ctx context.Context, c *api.Client, _ []string) (api.BanList, error) { return c.Bans(ctx) }, a.printBans),
	}
}

func (a *app) printBans(l api.BanList) error {
	t := a.table(a.out, "ADDRESS", "WHAT", "BY", "SINCE", "UNTIL", "HITS", "REASON").spared("HITS", "SINCE")
	for _, b := range l.Bans {
		what, by, hits := "banned", "operator", fmt.Sprint(b.Hits)
		if b.Allow {
			what, hits = "allowed", ""
		} else if b.Web {
			what, hits = "banned (web)", ""
		}
		if b.Automatic {
			by = "node " + b.Node
		}
		t.add(short(b.Prefix), what, by, b.Since, b.Until, hits, b.Reason)
	}
	if err := t.end(); err != nil {
		return err
	}
	if len(l.Silent) > 0 {
		fmt.Fprintf(a.out, "\nAutomatic bans and hits are unknown for: %s\n", clean(strings.Join(l.Silent, ", ")))
	}
	return nil
}

// short is a prefix as people write it.
func short(p netip.Prefix) string {
	if p.IsSingleIP() {
		return p.Addr().String()
	}
	return p.String()
}

func (a *app) banAdd() *cobra.Command {
	var b api.NewBan
	var lasts time.Duration
	c := &cobra.Command{
		Use: "add ADDRESS", Short: "Ban an address or a network, or allow it", Args: exactly("an address or a network, such as 192.0.2.7 or 2001:db8::/32"),
		Annotations: runs(onNode | bySSH),
		Long: "Ban an address or a network on all nodes: all its traffic is dropped, including that of registered\n" +
			"phones. With --allow it is exempt from rate limits and bans instead, which suits trunks, load\n" +
			"generators and addresses that many phones share. Where the two overlap, --allow wins.\n" +
			"Adding an address again replaces its settings.",
		Example: "  bellwether ban add 192.0.2.7 --for 1h --reason \"guesses passwords\"\n" +
			"  bellwether ban add 2001:db8::/32\n  bellwether ban add --allow 198.51.100.0/24",
		SuggestFor: []string{"put", "set", "allow"},
		RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, args []string) error {
			var err error
			if b.Prefix, err = api.ParsePrefix(args[0]); err != nil {
				return &usageError{err.Error()}
			}
			if lasts < 0 || lasts%time.Second != 0 {
				return usagef("--for is %v; write whole seconds, minutes or hours, such as 1h", lasts)
			}
			b.Seconds = int64(lasts / time.Second)
			if err := b.Check(); err != nil {
				return &usageError{err.Error()}
			}
			stored, err := c.AddBan(ctx, b)
			if err != nil {
				return err
			}
			return a.printBan(stored)
		}),
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	f := c.Flags()
	f.BoolVar(&b.Allow, "allow", false, "exempt it from rate limits and bans")
	f.BoolVar(&b.Web, "web", false, "ban it only from web calls and messages")
	f.DurationVar(&lasts, "for", 0, "duration, a `TIME` such as 30m or 24h (default: until removed)")
	f.StringVar(&b.Reason, "reason", "", "a `TEXT` that the list shows")
	f.BoolVar(&b.Force, "force", false, "allow a very large network, or the ban of a cluster node")
	return c
}

func (a *app) printBan(b api.Ban) error {
	if a.json {
		return a.print(b)
	}
	what, until := "banned", "it is removed"
	if b.Allow {
		what = "allowed"
	} else if b.Web {
		what = "banned from web calls and messages"
	}
	if !b.Until.IsZero() {
		until = stamp(b.Until)
	}
	_, err := fmt.Fprintf(a.out, "%s is %s on all nodes until %s\n", short(b.Prefix), what, until)
	return err
}

func (a *app) banRemove() *cobra.Command {
	return &cobra.Command{
		Use: "remove ADDRESS", Short: "Remove a ban or an allow entry", Args: exactly("an address or a network, as bellwether ban list shows it"),
		Annotations: runs(onNode | bySSH),
		Long: "Remove the operator's ban or allow entry for exactly this address or network, and lift the automatic\n" +
			"bans within it.",
		Example:    "  bellwether ban remove 192.0.2.7\n  bellwether ban remove 198.51.100.0/24",
		SuggestFor: []string{"lift", "clear", "unban"},
		RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, args []string) error {
			p, err := api.ParsePrefix(args[0])
			if err != nil {
				return &usageError{err.Error()}
			}
			u, err := c.RemoveBan(ctx, p)
			if err != nil {
				return err
			}
			if a.json {
				return a.print(u)
			}
			var did []string
			if u.Removed {
				did = append(did, "the operator's entry is removed")
			}
			if u.Automatic > 0 {
				did = append(did, fmt.Sprintf("%d automatic ban%s lifted", u.Automatic, ending(u.Automatic)))
			}
			fmt.Fprintf(a.out, "%s: %s\n", short(u.Prefix), strings.Join(did, ", "))
			return nil
		}),
		ValidArgsFunction: a.completed(banned),
	}
}

// banned offers what can be removed.
func banned(ctx context.Context, c *api.Client, _ string) ([]string, error) {
	l, err := c.Bans(ctx)
	var names []string
	for _, b := range l.Bans {
		names = append(names, short(b.Prefix))
	}
	return names, err
}

// ending is what a count adds to its noun.
func ending(n int) string {
	if n == 1 {
		return ""
	}
	return "s"
}
