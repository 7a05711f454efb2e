package cli

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// commandGroup is a title in the help, and the names of the commands under it.
type commandGroup struct{ title, commands string }

// commandGroups sorts the subcommands of a command by task. The help and the manual page keep
// this order, which has the most used first.
var commandGroups = map[string][]commandGroup{
	"bellwether": {
		{"Everyday", "status tui user call cdr alarm config backup"},
		{"Telephony", "trunk route group hours voicemail attendant room caller emergency webcall"},
		{"Installation", "demo setup check cluster pn settings reload"},
		{"Failover and maintenance", "node worker controller drill recover"},
		{"Security", "access console ban audit"},
		{"IMS", "subscriber hss ifc sms"},
		{"Diagnostics and sizing", "incident support-bundle router debug bench simulate"},
		{"This program", "version completion help"},
	},
	"bellwether cluster": {
		{"Installation", "init token join issue srv"},
		{"Maintenance", "upgrade renew renumber method"},
		{"Recovery", "takeover recover rejoin"},
	},
	"bellwether pn": {
		{"Everyday", "list tui lookup set"},
		{"Installation", "found token join run srv"},
		{"Maintenance", "promote leave remove ca"},
	},
}

func init() { cobra.EnableCommandSorting = false } // arrange sorts them

// arrange gives the commands below c their groups and their order. Those without a group
// follow, by name.
func arrange(c *cobra.Command) {
	subs := slices.SortedFunc(slices.Values(c.Commands()), func(a, b *cobra.Command) int { return cmp.Compare(a.Name(), b.Name()) })
	c.RemoveCommand(subs...)
	for _, g := range commandGroups[c.CommandPath()] {
		c.AddGroup(&cobra.Group{ID: g.title, Title: g.title + ":"})
		for name := range strings.FieldsSeq(g.commands) {
			if i := slices.IndexFunc(subs, func(sub *cobra.Command) bool { return sub.Name() == name }); i >= 0 {
				subs[i].GroupID = g.title
				c.AddCommand(subs[i])
				subs = slices.Delete(subs, i, i+1)
			}
		}
	}
	c.AddCommand(subs...)
	for _, sub := range c.Commands() {
		arrange(sub)
	}
}
