package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/appliance/config"
)

// forStandalone are the commands, with all below them, that apply to a node that only takes web calls.
var forStandalone = []string{
	"alarm", "audit", "backup", "ban", "call list", "call trace", "call hangup", "cdr", "check", "cluster upgrade", "completion", "config", "console",
	"debug", "help", "incident", "node", "reload", "setup", "status", "support-bundle", "tui", "version", "webcall",
}

// appliesToStandalone reports whether a command is one of forStandalone, is below one, or leads to one.
func appliesToStandalone(c *cobra.Command) bool {
	words := wordsOf(c) + " "
	return !c.HasParent() || slices.ContainsFunc(forStandalone, func(listed string) bool {
		return strings.HasPrefix(words, listed+" ") || strings.HasPrefix(listed+" ", words)
	})
}

// atStandalone reports whether the command line is about such a node. An unreadable file is none.
func (a *app) atStandalone() bool {
	if a.distant != nil || a.socket != "" || a.dir != "" || len(a.at) > 0 || a.pass != "" {
		return false
	}
	cfg, err := config.Load(a.config)
	return err == nil && cfg.Standalone
}

// hideAtStandalone leaves the other commands out of the help there.
func (a *app) hideAtStandalone(root *cobra.Command) {
	help := root.HelpFunc()
	root.SetHelpFunc(func(c *cobra.Command, args []string) {
		if appliesToStandalone(c) && a.atStandalone() {
			for _, sub := range c.Commands() {
				sub.Hidden = sub.Hidden || !appliesToStandalone(sub)
			}
		}
		help(c, args)
	})
}

// warnAtStandalone precedes such a command, which still runs.
func (a *app) warnAtStandalone(c *cobra.Command) {
	if appliesToStandalone(c) || c.Name() == cobra.ShellCompRequestCmd || !a.atStandalone() {
		return
	}
	advice := "see 'bellwether webcall --help'"
	if strings.HasPrefix(wordsOf(c), "voicemail") {
		advice = "for visitors' messages by e-mail, set webcall.smtp_server and run 'bellwether webcall group set default --email ADDRESS'"
	}
	a.warn("warning: " + c.CommandPath() + " does not apply to a node that only takes web calls; " + advice)
}
