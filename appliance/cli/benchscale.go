package cli

import (
	"context"
	"errors"
	"io"

	"github.com/spf13/cobra"
)

// ScaleOptions are what bellwether bench scale is given.
type ScaleOptions struct {
	Users   int
	Dir     string   // "": that for temporary files
	Restart []string // arguments by which this program starts anew from a folder, which comes last
	JSON    bool
	Out     io.Writer // the result
	Err     io.Writer // progress
}

const scaleRestartCommand = "scale-restart"

// mostScaled is how many users of the benchmark have an address of their own.
const mostScaled = 16_000_000

func (a *app) benchScale() *cobra.Command {
	var o ScaleOptions
	c := &cobra.Command{
		Use:         "scale",
		Short:       "Measure memory, disk and restart for very many users",
		Annotations: runs(onNode | onPN),
		Long: "Register users at an in-process P-, I- and S-CSCF with their store and HSS, without a network. Print\n" +
			"the memory and disk per user, with and without the standby's replica, the time to restart from disk,\n" +
			"and the time to look up a user.\n\n" +
			"A million users take a few minutes on two cores, 6 GB of memory and 2 GB of disk. All files are removed.",
		Example: "  bellwether bench scale --users 100000\n  bellwether bench scale --users 1000000 --json",
		Args:    exactly(),
		RunE: func(c *cobra.Command, _ []string) error {
			switch {
			case a.hooks.Scale == nil:
				return errors.New("this program has no bench scale; use a complete build of bellwether")
			case o.Users < 1 || o.Users > mostScaled:
				return usagef("--users is %d; write a number from 1 to %d", o.Users, mostScaled)
			}
			ctx, cancel := context.WithCancel(c.Context())
			defer cancel()
			o.Restart = []string{"bench", scaleRestartCommand}
			o.JSON, o.Out, o.Err = a.json, pipe{a.direct, cancel}, pipe{a.err, cancel}
			return a.hooks.Scale(ctx, o)
		},
	}
	c.Flags().IntVar(&o.Users, "users", 1_000_000, "`NUMBER` of users")
	c.Flags().StringVar(&o.Dir, "dir", "", "create files in this `FOLDER` (default: the temporary directory)")
	return c
}

// scaleRestart is the process of which bench scale measures the start.
func (a *app) scaleRestart() *cobra.Command {
	return &cobra.Command{Use: scaleRestartCommand, Annotations: runs(onNode | onPN), Hidden: true, Args: exactly("FOLDER"),
		RunE: func(_ *cobra.Command, args []string) error {
			if a.hooks.ScaleRestart == nil {
				return errors.New("this program has no bench scale; use a complete build of bellwether")
			}
			return a.hooks.ScaleRestart(args[0], a.direct)
		},
	}
}
