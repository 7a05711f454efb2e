package cli

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/appliance/config"
	"bellwether/appliance/lab/crowd"
	"bellwether/controller/api"
)

// DrillOptions are what bellwether drill is given.
type DrillOptions struct {
	Admin *api.Client
	Port  uint16   // of the P-CSCFs
	Dir   string   // where reports are stored
	Guard []string // arguments by which this program guards the drill, from its standard input
	JSON  bool
	Out   io.Writer // results
	Err   io.Writer // progress

	Streams crowd.Ports // of TCP, TLS and WebSocket
}

func (a *app) drill() *cobra.Command {
	var o DrillOptions
	var yes bool
	c := &cobra.Command{
		Use:         "drill",
		Short:       "Rehearse the failover of every worker, measured by phones",
		Annotations: runs(onNode),
		Long: "Rehearse the failover of every worker of the running cluster: its group is switched to its standby\n" +
			"and given back, while synthetic subscribers are registered, ring, talk and send messages. Phones\n" +
			"in this process measure the outage and the losses. It kills nothing; users of the\n" +
			"cluster notice as much as at a planned failover. The report is stored in data_dir/drills. It must\n" +
			"run on a node, or where the phones are, with the configuration of a node (-c).",
		Example: "  bellwether drill --yes\n  bellwether drill --yes --json",
		Args:    exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.pnHome() != "" {
				return api.Errorf(api.Unsupported, "a drill is for a cluster, and this is a PN").Advise("run 'bellwether check', or rehearse with 'bellwether demo --p2p'")
			}
			if a.hooks.Drill == nil {
				return errors.New("this program has no drill; use a complete build of bellwether")
			}
			cfg, err := config.Load(a.config)
			if err != nil {
				return err
			}
			if file, err := a.remoteFile(cmd); err != nil {
				return err
			} else if file != "" {
				return usagef("a drill uses the admin socket of a node; write it without --cluster and --access, and with -c FILE where $%s is set", accessVariable)
			}
			if !yes {
				return usagef("nothing was done; a drill switches the group of every worker to its standby and back, and users notice as much as at a planned failover: add --yes to begin")
			}
			if o.Admin, err = a.client(cmd); err != nil {
				return err
			}
			defer o.Admin.Close()
			o.equip(cfg, a.config, a.socket)
			o.JSON, o.Out, o.Err = a.json, a.direct, a.err
			return a.hooks.Drill(cmd.Context(), o)
		},
	}
	c.Flags().BoolVarP(&yes, "yes", "y", false, "start the drill: each group of the cluster is switched twice")
	return c
}

// equip sets what a drill takes from the configuration of a node.
func (o *DrillOptions) equip(cfg *config.Config, file, socket string) {
	o.Port, o.Dir = cfg.SIP.PCSCF, filepath.Join(cfg.Node.DataDir, "drills")
	o.Streams = crowd.PortsOf(cfg)
	o.Guard = []string{guardCommand, "--config", file, "--socket", socket}
}

// Rehearse is a drill as the terminal UI runs it, with the configuration file of a
// node, and its socket if that is another one. It is nil where there can be no
// drill: without that file, or without the hook.
func Rehearse(drill func(context.Context, DrillOptions) error, file, socket string, admin *api.Client) func(ctx context.Context, say func(string)) (string, error) {
	cfg, err := config.Load(file)
	if err != nil || drill == nil {
		return nil
	}
	return func(ctx context.Context, say func(string)) (string, error) {
		var result strings.Builder
		o := DrillOptions{Admin: admin, Out: &result, Err: lines(say)}
		o.equip(cfg, file, socket)
		err := drill(ctx, o)
		return result.String(), err
	}
}

// lines is a writer that gets a line at a time.
type lines func(string)

func (f lines) Write(b []byte) (int, error) {
	f(strings.TrimSuffix(string(b), "\n"))
	return len(b), nil
}

const guardCommand = "drill-guard"

// drillGuard cleans up behind a drill that was killed.
func (a *app) drillGuard() *cobra.Command {
	return &cobra.Command{Use: guardCommand, Annotations: runs(onNode), Hidden: true, Args: exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.hooks.DrillGuard == nil {
				return errors.New("this program has no drill; use a complete build of bellwether")
			}
			client, err := a.client(cmd)
			if err != nil {
				return err
			}
			defer client.Close()
			return a.hooks.DrillGuard(cmd.Context(), client, a.in)
		},
	}
}
