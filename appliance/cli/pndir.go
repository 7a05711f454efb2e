package cli

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"bellwether/appliance/ops/p2p"
)

const (
	pnDirVariable = "BELLWETHER_PN_DIR"
	defaultPNDir  = p2p.DefaultDir
	workerPNDir   = "/var/lib/bellwether/" + p2p.WorkerDir
)

// dirFlag gives every command the flag that selects a PN.
func (a *app) dirFlag(root *cobra.Command) {
	root.PersistentFlags().StringVar(&a.dir, "dir", "", "the `DIRECTORY` of a PN, for a ring; also $"+pnDirVariable)
	root.PersistentPreRunE = func(c *cobra.Command, _ []string) error {
		switch {
		case !root.PersistentFlags().Changed("dir"):
		case a.dir == "":
			return usagef("--dir is empty; give the directory of a PN")
		case namesCluster(c):
			return usagef("--dir is for a ring, and --config, --socket, --cluster and --access are for a cluster; give one of them")
		case !c.HasSubCommands() && placesOf(c)&onPN == 0:
			return usagef("%s is for a cluster, and --dir names a PN; leave it out", c.CommandPath())
		}
		return nil
	}
}

func namesCluster(c *cobra.Command) bool {
	return slices.ContainsFunc([]string{"config", "socket", "cluster", "access"}, c.Flags().Changed)
}

// pnDir returns the directory of this machine's PN, which may be a worker of its node.
func pnDir() string {
	dir := defaultPNDir
	if _, err := p2p.Load(dir); errors.Is(err, p2p.ErrNoPN) {
		if _, err := os.Stat(workerPNDir); err == nil {
			dir = workerPNDir
		}
	}
	return cmp.Or(os.Getenv(pnDirVariable), dir)
}

// onlyPN is localPN, unless a flag names a node.
func (a *app) onlyPN(c *cobra.Command) string {
	if c.Flags().Changed("config") {
		return ""
	}
	return a.localPN()
}

// pnHome is the directory of the PN that --socket names, or else localPN.
func (a *app) pnHome() string {
	if dir := filepath.Dir(a.socket); a.socket != "" && p2p.HasJournal(dir) {
		return dir
	} else if a.socket != "" {
		return ""
	}
	return a.localPN()
}

// localPN returns --dir, or else the directory of this machine's PN if there is no node.
func (a *app) localPN() string {
	if a.dir != "" || a.config != DefaultConfig || exists(DefaultConfig) || exists(defaultSocket) {
		return a.dir
	}
	if _, err := p2p.Load(pnDir()); errors.Is(err, p2p.ErrNoPN) {
		return ""
	}
	return pnDir()
}

// ringDir returns the directory of the PN that a screen or a command of the media server is about; "" for a cluster.
func (a *app) ringDir(c *cobra.Command) string {
	switch {
	case a.distant != nil || a.dir != "" || namesCluster(c):
		return a.dir
	case os.Getenv(pnDirVariable) != "":
		return pnDir()
	case a.config != DefaultConfig || os.Getenv(accessVariable) != "" || exists(DefaultConfig) || exists(defaultSocket):
		return ""
	}
	if _, err := p2p.Load(defaultPNDir); errors.Is(err, p2p.ErrNoPN) {
		return ""
	}
	return defaultPNDir
}
