package cli

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/backup"
	"bellwether/appliance/trust/identity"
	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/failover/plan"
	"bellwether/controller/machine"
)

func (a *app) clusterTakeover() *cobra.Command {
	return a.plans(api.ClusterTakeover, &cobra.Command{
		Use: "takeover [NAME]", Short: "Serve all users on this node when the other of two is off",
		Annotations: runs(onNode | bySSH),
		Long: "Make this running node the only voter of a cluster of two, and give it all groups and both service\n" +
			"addresses, with the registrations, calls and mailboxes of its copies. The other node, NAME, must be\n" +
			"switched off, which --yes confirms: if it is only cut off, both serve the same users. A takeover is\n" +
			"refused while that node answers. When it is back, run bellwether recover on it.",
		Args: between(0, "the NAME of the node that is off"), ValidArgsFunction: a.completed(nodeNames),
		Example: "  bellwether cluster takeover --dry-run\n  bellwether cluster takeover n1 --yes --json",
	}, "", nil)
}

// checkSuperseded explains a node that stays stopped after a takeover.
func (a *app) checkSuperseded() error {
	if cfg, err := config.Load(a.config); err == nil && consensus.Superseded(filepath.Join(cfg.Node.DataDir, "raft")) != nil {
		return api.Errorf(api.Unreachable, "no node is running here, because the other node has taken over").Advise("run 'bellwether recover' here")
	}
	return nil
}

// rejoined is the result of cluster rejoin.
type rejoined struct {
	Node    string   `json:"node"`
	Loses   string   `json:"loses"`
	Aside   []string `json:"set_aside"`
	Started bool     `json:"started"`
}

func (a *app) clusterRejoin() *cobra.Command {
	var f consent
	c := &cobra.Command{
		Use: "rejoin", Short: "Rejoin the cluster after a takeover, a restore or a recovery", Args: exactly(),
		Annotations: runs(onNode),
		Long: "Bring back a stopped node after another one has taken over, or was restored or recovered and runs. Its log\n" +
			"and its store are set aside, not deleted, and it copies everything from the cluster. A packaged node is\n" +
			"started at once.\n\n" + discardHelp,
		Example: "  bellwether cluster rejoin\n  bellwether cluster rejoin --yes -c n1.yaml",
		PreRunE: a.readsData,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := a.shows(f); err != nil {
				return err
			}
			cfg, err := config.Load(a.config)
			if err != nil {
				return err
			}
			return a.rejoin(cmd.Context(), cfg, f)
		},
	}
	f.flags(c)
	a.discardFlag(c, &f)
	return c
}

// outdated returns the situation of a node without whose data the cluster has gone on. It refuses any other.
func outdated(ctx context.Context, cfg *config.Config) (plan.Situation, error) {
	id, err := identity.Load(cfg.Node.DataDir, cfg.Node.Name)
	if err != nil {
		return plan.Situation{}, err
	}
	s, err := backup.PollOthers(ctx, machine.Machine{}, cfg, id)
	if err != nil {
		return s, err
	}
	if s.MayRejoin() {
		return backup.WithDifference(ctx, machine.Machine{}, cfg, id, s)
	}
	return s, api.Errorf(api.Conflict, "node %s has not heard of a takeover, a restore or a recovery, so its data may be the only current copy", cfg.Node.Name).
		Advise("start the node that has the cluster's state, or see 'bellwether recover'")
}

func (a *app) rejoin(ctx context.Context, cfg *config.Config, f consent) error {
	s, err := outdated(ctx, cfg)
	if err != nil {
		return err
	}
	out := rejoined{Node: cfg.Node.Name, Loses: s.RejoinLoses(), Aside: []string{}}
	if !a.json {
		_, _ = fmt.Fprintf(a.out, "Plan: node %s sets raft and store in %s aside, and copies everything from the cluster\n", out.Node, clean(cfg.Node.DataDir))
		a.printItem("Keeps", "this node's call records")
		a.printItem("Loses", clean(out.Loses))
	}
	if !f.dry {
		held, err := stopped(cfg)
		if err != nil {
			return err
		}
		if _, err = a.agreeTo(ctx, new(s.Rejoin("")), f); err == nil {
			out.Aside, err = backup.Rejoin(cfg)
		}
		if _ = held.Close(); err != nil { // it is only a lock
			return err
		}
		out.Started = a.startPackaged(ctx)
	}
	if a.json {
		return a.print(out)
	}
	for _, dir := range out.Aside {
		_, _ = fmt.Fprintf(a.out, "set aside: %s\n", clean(dir))
	}
	if out.Started {
		_, _ = fmt.Fprintln(a.out, "done; the node runs, and 'bellwether status' shows when it is in sync")
	} else if !f.dry {
		_, _ = fmt.Fprintf(a.out, "done; start it: %s\n", a.starter())
	}
	return nil
}
