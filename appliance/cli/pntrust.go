package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/appliance/ops/p2p"
	"bellwether/appliance/trust/joining"
	"bellwether/controller/api"
	"bellwether/tui/ringtrust"
)

const pnArg = "the name or address of a PN"

func validityFlag(c *cobra.Command, good *time.Duration) {
	c.Flags().DurationVar(good, "for", 0, "how long the token is valid, a `TIME` such as 30m or 2h, at most 168h (default 24h)")
	c.PreRunE = func(c *cobra.Command, _ []string) error {
		if c.Flags().Changed("for") && (*good < time.Second || *good > joining.Longest) {
			return usagef("a token cannot be valid for %v; use --for with at most %v", *good, joining.Longest)
		}
		return nil
	}
}

func (a *app) pnToken(dir *string) *cobra.Command {
	var good time.Duration
	var list bool
	var revoke string
	c := &cobra.Command{
		Use: "token", Short: "Create a token with which machines join the ring", Args: exactly(),
		Annotations: runs(onPN),
		Long: "Create a token for 'bellwether pn join' and 'bellwether pn ca install', at a PN that holds the CA's key. It admits\n" +
			"any number of PNs until it expires or is revoked, so keep it like a password. In a ring that has\n" +
			"no CA of its own yet, the token holds the ring's secret and does not expire. See docs/guides/ring-security.md.",
		Example: "  bellwether pn token --for 2h\n  bellwether pn token --list\n  bellwether pn token --revoke 3f9c2a7be410",
	}
	validityFlag(c, &good)
	c.Flags().BoolVar(&list, "list", false, "list the tokens, without their secrets")
	c.Flags().StringVar(&revoke, "revoke", "", "revoke the token of an `ID`; the PNs that it has admitted stay")
	c.MarkFlagsMutuallyExclusive("for", "list", "revoke")
	return askPN(a, dir, c, func(ctx context.Context, client p2p.Client, _ []string) (any, error) {
		switch {
		case list:
			r, err := client.Trust(ctx)
			return r.Tokens, err
		case c.Flags().Changed("revoke"):
			return client.ChangeTrust(ctx, api.RingTrustChange{Op: api.RevokeTokenOp, Token: revoke})
		case good == 0: // which also works in a ring without a CA of its own
			return client.Token(ctx)
		}
		r, err := client.ChangeTrust(ctx, api.RingTrustChange{Op: api.CreateTokenOp, TTL: good})
		return r.Token, err
	}, func(result any) error {
		switch result := result.(type) {
		case string:
			return a.printLine("%s", result)
		case []api.RingJoinToken:
			t := a.table(a.out, "ID", "STATE", "MADE", "EXPIRES", "ADMITTED")
			for _, token := range result {
				t.add(token.ID, token.State, token.Created, token.Expires, strings.Join(token.Admitted, ", "))
			}
			return t.end()
		}
		return a.printLine("the token is revoked")
	})
}

// pnTrustChange completes a command that makes a change, with f after its effects were shown.
func (a *app) pnTrustChange(dir *string, c *cobra.Command, change *api.RingTrustChange, f *consent) *cobra.Command {
	if f != nil {
		f.flags(c)
	}
	var names api.PNNames // before the change
	return askPN(a, dir, c, func(ctx context.Context, client p2p.Client, args []string) (api.RingTrust, error) {
		r, err := client.Trust(ctx)
		if err != nil {
			return r, err
		}
		names = r.Names()
		if change.Op == api.InstallCAOp {
			if change.Token = append(args, os.Getenv(pnTokenVariable))[0]; change.Token == "" {
				return r, usagef("%s needs a token; set %s to what 'bellwether pn ca replace' has printed", c.CommandPath(), pnTokenVariable)
			}
		} else if len(args) > 0 {
			change.PN = names.Address(args[0])
		}
		if f != nil {
			effects, err := ringtrust.Effects(r, *change)
			if err != nil {
				return r, err
			}
			if !a.json && change.Op == api.ReplaceCAOp { // whose output is the token
				a.warnLines(effects)
			} else if !a.json {
				err = a.printLine("%s", strings.Join(effects, "\n"))
			}
			if err != nil || f.dry {
				return r, err
			}
			if err := a.agree(ctx, *f); err != nil {
				return r, err
			}
		}
		return client.ChangeTrust(ctx, *change)
	}, func(r api.RingTrust) error {
		if f != nil && f.dry {
			return nil
		}
		defer a.warnLines(ringtrust.Advice(r))
		return a.printLine("%s", cmp.Or(r.Token, clean(names.In(ringtrust.Done(r, *change)))))
	})
}

func (a *app) warnLines(lines []string) {
	_ = a.out.Flush() // which the lines follow; the command's end reports a failure
	for _, line := range lines {
		a.warn(line)
	}
}

func (a *app) pnRemove(dir *string) *cobra.Command {
	change := &api.RingTrustChange{Op: api.RemovePNOp}
	var f consent
	c := a.pnTrustChange(dir, &cobra.Command{
		Use: "remove PN", Short: "Lock out a PN that is lost or stolen", Args: exactly(pnArg), SuggestFor: []string{"revoke", "stolen", "lost"},
		Annotations: runs(onPN),
		Long: "Lock a PN out, whether it is up or down, so that the ring stops waiting for it. Run this at a PN that holds the CA's\n" +
			"key. It also revokes every token. A PN that is cut off refuses the removed one as soon as it reaches another PN\n" +
			"again. The PN is not asked; 'bellwether pn leave' has one that works hand over and stop. See docs/guides/ring.md.",
		Example: "  bellwether pn remove munich",
	}, change, &f)
	former := c.Flags().Bool("former", false, "lock out only the other machines that have had the PN's address")
	c.PreRun = func(*cobra.Command, []string) {
		if *former {
			change.Op = api.RemoveFormerOp
		}
	}
	keep := c.Flags().Bool("keep-certificate", false, "only stop waiting for a PN that is down, which rejoins if it is started")
	lockOut := c.RunE
	c.RunE = func(cmd *cobra.Command, args []string) error {
		switch {
		case !*keep:
			return lockOut(cmd, args)
		case *former:
			return usagef("--former locks machines out, and --keep-certificate does not; give one of them")
		}
		return a.pnForget(dir, f.dry).RunE(cmd, args)
	}
	return c
}

// pnForget is pn remove --keep-certificate.
func (a *app) pnForget(dir *string, dry bool) *cobra.Command {
	return askPN(a, dir, &cobra.Command{}, func(ctx context.Context, c p2p.Client, args []string) (string, error) {
		r, err := c.Ring(ctx)
		if err != nil {
			return "", err
		}
		address := r.Names().Address(args[0])
		if dry {
			return address, nil
		}
		return address, c.Forget(ctx, address)
	}, func(address string) error {
		if dry {
			return a.printLine("The ring stops waiting for %s if it is down. It keeps its certificate.", clean(address))
		}
		return a.printLine("the ring has stopped waiting for %s, which keeps its certificate", clean(address))
	})
}

func (a *app) pnCA(dir *string) *cobra.Command {
	replace, finish := &api.RingTrustChange{Op: api.ReplaceCAOp}, &api.RingTrustChange{Op: api.FinishCAOp}
	replacing := a.pnTrustChange(dir, &cobra.Command{
		Use: "replace", Short: "Make a new CA at this PN, and print the token that installs it", Args: exactly(), SuggestFor: []string{"new", "create", "rotate"},
		Annotations: runs(onPN),
		Long: "Make a new CA, whose key this PN holds: if the ring has none of its own, or when a holder is stolen or the last\n" +
			"one is lost. Give the token to 'bellwether pn ca install' at every other PN, then run 'bellwether pn ca finish'.\n" +
			"The ring serves meanwhile. Beside a cluster, run this at a pn worker.",
	}, replace, &consent{})
	validityFlag(replacing, &replace.TTL)
	replacing.Flags().BoolVar(&replace.Force, "force", false, "even though the ring is beside a cluster, if that is permanently lost")
	finishing := a.pnTrustChange(dir, &cobra.Command{
		Use: "finish", Short: "End the trust in the old CA", Args: exactly(),
		Annotations: runs(onPN),
		Long:        "Have every PN trust only the new CA. Run this at a PN that holds its key. It is refused while a PN lacks the new CA.",
	}, finish, nil)
	finishing.Flags().BoolP("yes", "y", false, "as for pn ca replace; this command never asks")
	finishing.Flags().BoolVar(&finish.Force, "force", false, "even though PNs lack the new CA, which locks them out until it is installed there")
	return group("ca", "Show and replace the ring's CA, and name who holds its key", []string{"holder", "trust", "certificate"},
		a.pnCAShow(dir), replacing, finishing,
		a.pnTrustChange(dir, &cobra.Command{
			Use: "install [TOKEN]", Short: "Trust a token's CA at this PN, and get a certificate of it", Args: between(0, "the token"),
			Annotations: runs(onPN),
			Long: "Install the CA of a token that 'bellwether pn ca replace' or 'bellwether pn token' has printed. It also readmits a PN\n" +
				"that was locked out. Other users of this machine can see an argument, so better set " + pnTokenVariable + ".",
			Example: "  BELLWETHER_PN_TOKEN=$(<token) bellwether pn ca install",
		}, &api.RingTrustChange{Op: api.InstallCAOp}, nil),
		a.pnTrustChange(dir, &cobra.Command{
			Use: "add-holder PN", Short: "Give the CA's key to another PN", Args: exactly(pnArg),
			Annotations: runs(onPN),
			Long: "Give the CA's key to a PN that is up. A holder creates tokens, admits PNs and removes them; if it is stolen, the CA\n" +
				"must be replaced. Run this at a holder.",
			Example: "  bellwether pn ca add-holder hamburg",
		}, &api.RingTrustChange{Op: api.AddHolderOp}, nil),
		a.pnTrustChange(dir, &cobra.Command{
			Use: "remove-holder PN", Short: "Have a PN delete the CA's key", Args: exactly(pnArg),
			Annotations: runs(onPN),
			Long: "Have a holder delete the CA's key; one that is down does so when it is back. Run this at a holder. It does not\n" +
				"help against a thief: see 'bellwether pn ca replace'.",
			Example: "  bellwether pn ca remove-holder hamburg",
		}, &api.RingTrustChange{Op: api.RemoveHolderOp}, nil))
}

func (a *app) pnCAShow(dir *string) *cobra.Command {
	return askPN(a, dir, &cobra.Command{
		Use: "show", Short: "Show the CA, who holds its key, and which PNs lack it", Args: exactly(), SuggestFor: []string{"list", "status"},
		Annotations: runs(onPN),
		Long: "Show the CA's fingerprint, and each PN that is in the ring or has been given a certificate. An absent PN has left\n" +
			"or is removed. A former one is a machine whose address another has now. TOKEN is the one that admitted the PN.",
	}, func(ctx context.Context, c p2p.Client, _ []string) (api.RingTrust, error) { return c.Trust(ctx) }, func(r api.RingTrust) error {
		defer a.warnLines(ringtrust.Advice(r))
		if _, err := fmt.Fprintf(a.out, "CA  %s\n\n", ringtrust.CA(r)); err != nil {
			return err
		}
		t := a.table(a.out, "PN", "NAME", "STATE", "CERTIFICATE", "CA'S KEY", "TOKEN", "ADMITTED").optional("NAME")
		for _, m := range r.PNs {
			t.add(m.Address, m.Name, m.State, m.Certificate, ringtrust.Holds(m), m.Token, m.Admitted)
			for _, f := range m.Former {
				t.add(m.Address, "", "former", api.CertificateValid, ringtrust.Holds(api.RingMember{Holder: f.Holder}), f.Token, f.Admitted)
			}
		}
		return t.end()
	})
}
