package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// These functions replace cobra's templates. A template can call any method by name, so
// with one in the program the linker keeps megabytes of unused methods.

// versionFlag gives root the flag --version.
func versionFlag(root *cobra.Command, version string) {
	asked := root.Flags().BoolP("version", "v", false, "version for bellwether")
	check, run := root.Args, root.RunE
	root.Args = func(c *cobra.Command, args []string) error {
		if *asked {
			return nil
		}
		return check(c, args)
	}
	root.RunE = func(c *cobra.Command, args []string) error {
		if !*asked {
			return run(c, args)
		}
		_, err := fmt.Fprintln(c.OutOrStdout(), "bellwether", version)
		return err
	}
}

// tidyUsage wraps the descriptions of flags in the usage of every command, and drops the title
// of a group whose commands are all hidden.
func tidyUsage(root *cobra.Command) {
	standard := root.UsageFunc()
	root.SetUsageFunc(func(c *cobra.Command) error {
		var unwrapped strings.Builder
		out := c.OutOrStderr()
		c.SetOut(&unwrapped)
		defer c.SetOut(out)
		if err := standard(c); err != nil {
			return err
		}
		usage := unwrapped.String()
		for _, flags := range []*pflag.FlagSet{c.LocalFlags(), c.InheritedFlags()} {
			usage = strings.Replace(usage, flags.FlagUsages(), flags.FlagUsagesWrapped(columns), 1)
		}
		for _, g := range c.Groups() {
			usage = strings.Replace(usage, "\n\n"+g.Title+"\n\n", "\n\n", 1)
		}
		_, err := fmt.Fprint(out, usage)
		return err
	})
}
