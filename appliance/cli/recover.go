package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
	"bellwether/controller/failover/plan"
)

func (a *app) recovery() *cobra.Command {
	var f consent
	c := ofCluster(&cobra.Command{
		Use: "recover", Short: "Find the way back into service, and take it", Args: exactly(),
		Annotations: runs(onNode | bySSH),
		Long: "Look at this node and its cluster, and show the plan that fits. On a running node that is a takeover\n" +
			"from the other of two nodes, a forced failover of all groups without service, or serving alone without\n" +
			"a quorum. On a stopped node it is a rejoin, or the recovery of the cluster from this node's log. If the\n" +
			"next step is to wait, to start a node or to restore a backup, it says so, and exits with code 1.\n\n" +
			"A plan that assumes a node to be off runs only when you type that node's name, or give it with --off.\n" +
			"It is refused while that node answers. If the node is only cut off, two nodes serve the same users.\n\n" + discardHelp,
		Example:    "  sudo bellwether recover\n  bellwether recover --dry-run --json\n  bellwether recover --off n1 --yes",
		SuggestFor: []string{"rescue", "repair", "takeover", "rejoin"},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.shows(f); err != nil {
				return err
			}
			client, p, err := a.planRecovery(cmd)
			if client != nil {
				defer client.Close()
			}
			if e, ok := errors.AsType[*api.Error](err); ok && e.Code == api.Unreachable && a.atOwnNode(cmd) {
				return a.recoverStopped(cmd, f)
			}
			if err != nil {
				return err
			}
			if len(p.Steps) == 0 {
				return a.printAdvice(p, f)
			}
			return a.confirmAndRun(cmd.Context(), client, api.PlanRequest{Kind: api.Recover}, p, f)
		},
	})
	f.flags(c)
	c.Flags().StringSliceVar(&f.off, "off", nil, "confirm that these `NODES` are switched off")
	_ = c.RegisterFlagCompletionFunc("off", a.completed(nodeNames))
	a.discardFlag(c, &f)
	return c
}

const discardHelp = "A plan that discards a node's state, with operators' changes that the cluster lacks, lists these. It runs\n" +
	"only when you type that node's name, or give it with --discard."

func (a *app) discardFlag(c *cobra.Command, f *consent) {
	c.Flags().StringSliceVar(&f.discard, "discard", nil, "give up the changes that only these `NODES` have")
	_ = c.RegisterFlagCompletionFunc("discard", a.completed(nodeNames)) // the flag exists
}

func (a *app) planRecovery(cmd *cobra.Command) (*api.Client, api.Plan, error) {
	client, err := a.client(cmd)
	if err != nil {
		return nil, api.Plan{}, err
	}
	ctx, cancel := context.WithTimeout(cmd.Context(), changeIn)
	defer cancel()
	p, err := client.Plan(ctx, api.PlanRequest{Kind: api.Recover})
	return client, p, late(err, changeIn)
}

// atOwnNode reports whether a command is about the node of this machine's configuration.
func (a *app) atOwnNode(cmd *cobra.Command) bool {
	if a.distant != nil || a.socket != "" {
		return false
	}
	file, err := a.remoteFile(cmd)
	return err == nil && file == "" && exists(a.config)
}

// printAdvice prints a recovery without steps. It is an error if service is still missing.
func (a *app) printAdvice(p api.Plan, f consent) error {
	r := p.Recovery
	switch {
	case r.Action != api.RecoverNothing && !f.dry:
		return api.Errorf(api.Conflict, "%s", r.Reason).Advise(strings.Join(r.Next, "; "))
	case a.json && f.dry:
		return a.print(p)
	case a.json:
		return a.print(api.PlanResult{Plan: p, Result: api.Done, Steps: []api.StepResult{}})
	case r.Action == api.RecoverNothing:
		_, _ = fmt.Fprintf(a.out, "nothing to recover: %s\n", clean(r.Reason))
	default:
		_, _ = fmt.Fprintf(a.out, "Found: %s\n", clean(r.Reason))
	}
	a.printNext(r)
	return nil
}

func (a *app) printNext(r *api.Recovery) {
	if r == nil {
		return
	}
	for _, next := range r.Next {
		_, _ = fmt.Fprintf(a.out, "Next:     %s\n", clean(next))
	}
}

// agreeTo is agree for a plan that may want nodes named, as off or as given up. It returns those that the operator has named.
func (a *app) agreeTo(ctx context.Context, r *api.Recovery, f consent) ([]string, error) {
	if r == nil {
		return nil, a.agree(ctx, f)
	}
	named, meaning := f.off, "confirm that it is switched off"
	if plan.Discards(*r) {
		named, meaning = f.discard, "discard the changes that only it has"
	}
	unconfirmed := plan.Confirmed(*r, named)
	if unconfirmed == nil {
		return named, a.agree(ctx, f)
	}
	if err := a.out.Flush(); err != nil {
		return nil, fmt.Errorf("write the plan: %w", err)
	}
	tty, ok := a.terminal()
	if !ok || f.yes {
		return nil, usagef("%v", unconfirmed)
	}
	in := bufio.NewReader(tty)
	for _, node := range r.Off {
		_, _ = fmt.Fprintf(a.err, "Type %s to %s: ", clean(node), meaning)
		line, err := readLine(ctx, in)
		if err != nil {
			return nil, fmt.Errorf("ask: %w", err)
		}
		if strings.TrimSpace(line) != node {
			return nil, fmt.Errorf("nothing was done: the answer was not %s", clean(node))
		}
	}
	return r.Off, nil
}
