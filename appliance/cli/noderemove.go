package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

// The checks of a removal begin at the first interval, which doubles up to the second.
const (
	minRemovalPoll = 100 * time.Millisecond
	maxRemovalPoll = 1500 * time.Millisecond // the leader leaves an empty node for longer
)

func (a *app) nodeRemove() *cobra.Command {
	c := a.plans(api.NodeRemove, &cobra.Command{
		Use: "remove NAME", Short: "Remove a node permanently", Args: exactly("the NAME of a node"),
		Annotations: runs(onNode | bySSH),
		Long: "Remove a node that is up, down or joining, with its workers and its service address. The node is drained\n" +
			"first. The leader removes it and revokes its certificate once its users have re-registered, its calls have\n" +
			"ended, other nodes have its call records and mailboxes, and no phone uses its service address.\n" +
			"A non-voter takes over its vote.\n\n" +
			"The command shows what remains until then. The removal continues if the command is interrupted;\n" +
			"bellwether node resume cancels it.",
		Example:    "  bellwether node remove n4\n  bellwether node remove n4 --yes --no-wait",
		SuggestFor: []string{"forget", "decommission"}, ValidArgsFunction: a.completed(nodeNames),
	}, "cut off phones that use the service address, and discard what only a node that is down has", nil)
	c.Flags().Bool("no-wait", false, "return as soon as the removal has begun")
	return c
}

func (a *app) nodeReplace() *cobra.Command {
	return a.offNode(api.NodeReplace, &cobra.Command{
		Use: "replace NAME", Short: "Revoke a node's certificate, for a new machine",
		Annotations: runs(onNode | bySSH),
		Long: "Drain the node if it is up, and revoke its certificate. Its name, workers and service address stay.\n" +
			"Run this on another node. Then run bellwether cluster token NAME, join the new machine with the token,\n" +
			"and run bellwether node resume NAME.",
		Example:    "  bellwether node replace n2\n  bellwether node replace n2 --dry-run",
		SuggestFor: []string{"swap", "revoke"},
	})
}

// followRemoval shows what a removal waits for, until the node is gone. self is the answering node.
func (a *app) followRemoval(ctx context.Context, c *api.Client, p api.Plan, self string) error {
	name, shown := p.Request.Target, p.Removal.Waiting
	empty := len(shown) == 0
	say := func(format string, args ...any) error {
		if !a.json {
			_, _ = fmt.Fprintln(a.out, clean(fmt.Sprintf(format, args...))) // Flush returns the error
		}
		return a.out.Flush()
	}
	if err := say("Waiting for the removal. It continues after Ctrl-C; 'bellwether node resume %s' cancels it.", name); err != nil {
		return err
	}
	for pause := minRemovalPoll; ; pause = min(2*pause, maxRemovalPoll) {
		select {
		case <-ctx.Done():
			return outOfSight(ctx.Err())
		case <-time.After(pause):
		}
		asked, cancel := context.WithTimeout(ctx, planIn)
		p, err := c.Plan(asked, api.PlanRequest{Kind: api.NodeRemove, Target: name})
		cancel()
		refusal, _ := errors.AsType[*api.Error](err)
		switch {
		case refusal != nil && refusal.Code == api.Unreachable && self == name && empty:
			return say("Node %s has stopped, as a removed node does. Check with 'bellwether node list' on another node.", name)
		case err != nil:
			return outOfSight(err)
		case p.Removal == nil:
			return say("Node %s is removed, and its certificate is revoked.", name)
		case !p.Removal.Begun:
			return api.Errorf(api.Conflict, "the removal of node %s was cancelled", name).Advise("see 'bellwether audit'")
		case len(p.Removal.Waiting) == 0:
			pause, empty = minRemovalPoll, true
		case !slices.Equal(shown, p.Removal.Waiting):
			shown = p.Removal.Waiting
			if err := say("Waits:    %s", strings.Join(shown, "; ")); err != nil {
				return err
			}
		}
	}
}
