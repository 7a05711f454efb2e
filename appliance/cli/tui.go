package cli

import (
	"bufio"
	"cmp"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"bellwether/appliance/ops/p2p"
	screens "bellwether/tui/app"
)

// interactive reports whether somebody sits at a terminal and sees the output, on a
// terminal that has more than lines.
func (a *app) interactive() bool {
	if os.Getenv("TERM") == "dumb" {
		return false
	}
	_, in := a.terminal()
	out, ok := a.direct.(*os.File)
	return in && ok && isTerminal(out)
}

// tui runs the terminal UI. Where there is no terminal, and with --plain, it says
// the same in lines.
func (a *app) tui() *cobra.Command {
	var plain bool
	c := &cobra.Command{
		Use: "tui", Short: "Run the cluster from one screen", Args: exactly(),
		Annotations: runs(onNode | bySSH | onPN),
		Long: "Run the cluster from one screen: watch nodes, workers, users and calls, and fail over with a plan that\n" +
			"is shown first. ? lists the keys. With --plain, or on a dumb terminal, each change is\n" +
			"one line, as with bellwether status --watch.\n\nOn a machine with a PN and no node, this is bellwether pn tui.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if dir := a.ringDir(cmd); dir != "" {
				return a.runPNTUI(cmd, dir, plain)
			}
			if plain || a.json || !a.interactive() {
				return a.watchLines(cmd)
			}
			client, err := a.client(cmd)
			if err != nil {
				return err
			}
			defer client.Close()
			if dir := a.pnHome(); dir != "" && a.distant == nil && a.socket != "" {
				return showPN(cmd.Context(), p2p.Client{Dir: dir}, nil)
			}
			return screens.Run(cmd.Context(), screens.Config{Client: client, Drill: Rehearse(a.hooks.Drill, a.config, a.socket, client), CommandLine: CommandLine()})
		},
	}
	c.Flags().BoolVar(&plain, "plain", false, "lines of text, for a screen reader or a log")
	return c
}

// Commands is the command line, to be looked at.
func Commands() *cobra.Command {
	return (&app{out: bufio.NewWriter(io.Discard), err: io.Discard}).root()
}

// CommandLine is what the palette of the screens knows of this command line.
func CommandLine() screens.CommandLine { return commandLine(onNode | onPN) }

// commandLine has only the commands that run in one of some places.
func commandLine(where places) screens.CommandLine {
	root := Commands()
	line := screens.CommandLine{Refuse: func(words []string) string {
		c, rest, err := root.Find(words)
		if err == nil {
			err = c.ValidateArgs(rest)
		}
		if err == nil {
			return ""
		}
		why, _, _ := strings.Cut(err.Error(), "; see ") // the help of the screens is another
		return why
	}}
	for _, sub := range leaves(root) {
		if !sub.Hidden && !sub.Parent().Hidden && placesOf(sub)&where != 0 {
			_, takes, _ := strings.Cut(sub.Use, " ")
			line.Commands = append(line.Commands, screens.Command{Words: wordsOf(sub), Takes: takes, Does: sub.Short, Flags: flags(sub)})
		}
	}
	slices.SortFunc(line.Commands, func(a, b screens.Command) int { // "check" before "attendant check"
		return cmp.Or(min(strings.Count(a.Words, " "), 1)-min(strings.Count(b.Words, " "), 1), cmp.Compare(a.Words, b.Words))
	})
	return line
}

// flags are all that a command knows, as they are written.
func flags(c *cobra.Command) (all []string) {
	add := func(f *pflag.Flag) {
		all = append(all, "--"+f.Name)
		if f.Shorthand != "" {
			all = append(all, "-"+f.Shorthand)
		}
	}
	c.InitDefaultHelpFlag()
	c.LocalFlags().VisitAll(add)
	c.InheritedFlags().VisitAll(add)
	return all
}
