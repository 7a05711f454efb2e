package cli

import (
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"bellwether/controller/api"
)

// places is a set of places where a command runs.
type places int

const (
	// onNode is a shell on the machine of a cluster's node.
	onNode places = 1 << iota
	// bySSH is the SSH console. It is only for a command that asks the node and does nothing
	// else: one that opens no file and starts no process there.
	bySSH
	// onPN is a shell on the machine of a PN without a cluster.
	onPN
)

const (
	placesKey  = "places"
	clusterKey = "cluster"
)

// runs returns the Annotations by which a command states where it runs. Every command without
// subcommands has them.
func runs(where places) map[string]string {
	return map[string]string{placesKey: strconv.Itoa(int(where))}
}

// placesOf returns where a command runs; nowhere if it does not say.
func placesOf(c *cobra.Command) places {
	where, _ := strconv.Atoi(c.Annotations[placesKey])
	return places(where)
}

// ofCluster has a command and its subcommands refused before they ask a PN, whose answers would
// present its ring as a cluster. For other commands the PN itself says what a ring lacks.
func ofCluster(c *cobra.Command) *cobra.Command {
	if c.Annotations == nil {
		c.Annotations = map[string]string{}
	}
	c.Annotations[clusterKey] = "only"
	return c
}

// checkClusterCommand refuses at a PN the commands that ofCluster has marked.
func (a *app) checkClusterCommand(c *cobra.Command) error {
	for marked := c; a.atPN && marked != nil; marked = marked.Parent() {
		if marked.Annotations[clusterKey] != "" {
			return api.Errorf(api.Unsupported, "%s is for a cluster, and this is a PN", c.CommandPath()).Advise("see 'bellwether pn --help'")
		}
	}
	return nil
}

// leaves returns the commands below c that have no subcommands.
func leaves(c *cobra.Command) (all []*cobra.Command) {
	for _, sub := range c.Commands() {
		if sub.HasSubCommands() {
			all = append(all, leaves(sub)...)
		} else {
			all = append(all, sub)
		}
	}
	return all
}

// wordsOf returns a command as it is typed after the program's name, such as "call hangup".
func wordsOf(c *cobra.Command) string {
	return strings.TrimPrefix(c.CommandPath(), c.Root().Name()+" ")
}
