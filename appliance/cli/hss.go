package cli

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/tui/hss"
)

func (a *app) hss() *cobra.Command {
	c := group("hss", "Show Diameter peers, and probe an outside HSS", []string{"diameter", "cx", "rx", "pcrf"}, a.hssPeers(), a.hssProbe(), a.hssReplace())
	c.Long = "Show the Diameter peers, and probe an outside HSS. 'bellwether subscriber' manages the built-in HSS."
	return c
}

func (a *app) hssPeers() *cobra.Command {
	return &cobra.Command{
		Use: "peers", Short: "List the Diameter peers", Args: exactly(), SuggestFor: []string{"list", "status"},
		Annotations: runs(onNode | bySSH),
		Example:     "  bellwether hss peers",
		RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, _ []string) error {
			all, err := c.HSSPeers(ctx)
			switch {
			case err != nil:
				return err
			case a.json:
				return a.print(all)
			case len(all.Peers) == 0:
				_, err = fmt.Fprintln(a.out, "No running node has Diameter peers. List them at diameter.peers in the configuration.")
				return err
			}
			return a.printHSSPeers(all)
		}),
	}
}

func (a *app) printHSSPeers(all api.HSSPeers) error {
	t := a.table(a.out, "PEER", "ROLE", "STATE", "NODE", "ADDRESS", "SENT", "RECEIVED", "UNANSWERED", "INVALID").spared("ADDRESS", "INVALID", "UNANSWERED")
	notes := "\nOrigin-Host: " + clean(all.Host) + "\n"
	for _, p := range all.Peers {
		t.add(p.Host, p.Role, p.State, p.Node, cmp.Or(p.Address, "-"), fmt.Sprint(p.Sent), fmt.Sprint(p.Received), fmt.Sprint(p.Unanswered), fmt.Sprint(p.Invalid))
		if p.Role == "pcrf" { // listed for each node
			notes += clean("Origin-Host towards "+p.Host+": "+p.Node+"."+all.Host) + "\n"
			p.Host += " at " + p.Node
		}
		if p.Error != "" {
			notes += clean(p.Host+": "+p.Error) + "\n"
		}
	}
	if all.Refused > 0 {
		notes += fmt.Sprintf("Refused connections: %d; the nodes' logs have the causes\n", all.Refused)
	}
	if err := t.end(); err != nil {
		return err
	}
	_, err := fmt.Fprint(a.folded(), notes)
	return err
}

func (a *app) hssProbe() *cobra.Command {
	var impi string
	c := &cobra.Command{
		Use: "probe IDENTITY", Short: "Ask the outside HSS about an identity", Args: exactly("an IDENTITY, such as alice"),
		Annotations: runs(onNode | bySSH),
		Long: "Send an LIR to the outside HSS, after a UAR if the private identity is given, stored or an IMSI. The probe fetches\n" +
			"no secrets. Open5GS accepts any LIR, and pairs the identities of a UAR: name its subscribers by their IMSI.\n" +
			"The exit code is 1 unless the HSS knows and admits the user.",
		Example:           "  bellwether hss probe alice\n  bellwether hss probe +15550100 --impi alice@example.org",
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: a.askWithin(changeIn, func(ctx context.Context, c *api.Client, args []string) error {
			name, err := nameForNode(args[0])
			if err != nil {
				return err
			}
			probe, err := c.ProbeHSS(ctx, name, impi)
			if err != nil {
				return err
			}
			for _, s := range probe.Steps {
				if s.Error != "" {
					return api.Errorf(api.Unavailable, "the HSS does not answer: %s", s.Error).Advise("see 'bellwether hss peers'")
				} else if !s.OK {
					return api.Errorf(api.NotFound, "%s answers the %s for %s with %s", s.Host, s.Request, probe.Identity, s.Result).
						Advise("check the identity, --impi and diameter.hss_realm")
				}
			}
			return a.printHSSProbe(probe)
		}),
	}
	c.Flags().StringVar(&impi, "impi", "", "the private `IDENTITY`, for the UAR of a user who is not registered")
	return c
}

func (a *app) hssReplace() *cobra.Command {
	return &cobra.Command{
		Use: "replace OLD NEW", Short: "Give a user's new SIM what the old one had", Args: exactly("the IMSI of the OLD SIM", "that of the NEW one"),
		Annotations: runs(onNode | bySSH),
		Long: "Say that two subscribers of the outside HSS are the same user. Move the number at the HSS first. The new SIM gets\n" +
			"the name, mailbox, services, groups, routes and waiting texts of the old one, which is removed here.",
		Example:           "  bellwether hss replace 001010000000001 001010000000002",
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: a.changeDialPlan(func(ctx context.Context, c *api.Client, args []string) (api.DialPlanResult, error) {
			return c.ReplaceSIM(ctx, api.HSSReplacement{Old: args[0], New: args[1]})
		}),
	}
}

func (a *app) printHSSProbe(probe api.HSSProbe) error {
	if a.json {
		return a.print(probe)
	}
	t := a.table(a.out, "REQUEST", "RESULT", "S-CSCF", "FROM", "TIME").spared("FROM")
	for _, s := range probe.Steps {
		t.add(s.Request, s.Result, cmp.Or(s.ServerName, "-"), s.Host, fmt.Sprintf("%.1f ms", s.MS))
	}
	note := hss.ProbeNote(probe)
	if err := t.end(); err != nil || note == "" {
		return err
	}
	_, err := fmt.Fprintln(a.out, "\n"+note)
	return err
}
