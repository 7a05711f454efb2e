package cli

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

// distant are the commands for people who are not at the machine: they ask the
// node and nothing else. They read and write no file here and start no process.
var distant = []string{
	"alarm ack", "alarm list", "alarm unack", "audit", "ban add", "ban list", "ban remove", "call list", "call trace", "cdr list",
	"cluster method", "cluster srv", "controller list", "controller remove", "controller transfer", "help", "node drain", "node failover", "node giveback", "node list", "node remove", "node replace", "node resume",
	"reload", "router", "settings confirm", "settings list", "settings rollback", "settings set", "simulate capacity", "simulate queue", "status", "subscriber add", "subscriber export", "subscriber list", "subscriber password", "subscriber remove", "subscriber show",
	"tui", "user list", "user show", "version", "worker add", "worker drain", "worker failover", "worker giveback", "worker list", "worker pause",
	"worker remove", "worker resume", "worker serve-alone", "worker show",
	"webcall group add", "webcall group list", "webcall group remove", "webcall group show", "webcall status",
	"attendant list", "voicemail list", "attendant remove", "attendant show", "voicemail delete", "voicemail get", "voicemail remove", "voicemail set", "voicemail show",
	"voicemail configure", "voicemail settings", "voicemail test-email",
	"webcall check", "webcall missed done", "webcall missed list", "webcall missed show", "sms cancel", "sms list", "sms send",
	"hss peers", "hss probe", "cluster takeover", "incident list",
	"trunk add", "trunk list", "trunk remove", "trunk set", "trunk show", "trunk test",
	"route add", "route explain", "route import", "route list", "route remove", "caller list", "caller set", "emergency list",
	"user services", "group list", "group remove", "group set", "room list", "room remove", "room set", "hours list", "hours night", "hours remove", "hours set",
	"ifc add", "ifc check", "ifc export", "ifc import", "ifc list", "ifc remove", "ifc show", "user deregister",
}

// Remote runs one command line for somebody who is not at this machine, and for
// whom the client speaks. Commands that would do more than ask the node are
// refused, and there are no flags that name another node.
func Remote(ctx context.Context, args []string, stdio IO, version string, client *api.Client) int {
	return execute(ctx, args, stdio, Hooks{Version: version}, client)
}

// confine refuses every command that is not for a distance.
func confine(root *cobra.Command) {
	var walk func(c *cobra.Command, path string)
	walk = func(c *cobra.Command, path string) {
		for _, sub := range c.Commands() {
			name := sub.Name()
			if path != "" {
				name = path + " " + name
			}
			if sub.HasSubCommands() {
				walk(sub, name)
				continue
			}
			if slices.Contains(distant, name) {
				continue
			}
			sub.Hidden, sub.DisableFlagParsing = true, true
			sub.Args, sub.ValidArgsFunction = nil, nil
			sub.RunE = func(c *cobra.Command, _ []string) error {
				return usagef("%s works on the machine itself, not by SSH; run it there", c.CommandPath())
			}
		}
	}
	walk(root, "")
}
