//go:build !race || soak

package sim

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing/synctest"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/identity"
)

// snapshot is a node's data directory at one instant. Its paths are relative to that directory.
type snapshot struct {
	simulated image // journals, watermarks and audio
	real      image // certificates, the Raft log and call records
}

// snapshot copies the disk of a node that runs or is off, as that of a virtual machine.
func (n *node) snapshot() snapshot {
	synctest.Wait() // no real file is half written
	dir, s := n.cfg.Node.DataDir, snapshot{image{}, image{}}
	for name, data := range n.host.Image() {
		s.simulated[strings.TrimPrefix(name, dir)] = data
	}
	n.c.must(filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			s.real[strings.TrimPrefix(name, dir)], err = os.ReadFile(name)
		}
		return err
	}))
	return s
}

// goBackTo cuts the power of a node, and gives it the disk of a snapshot. The node stays off.
func (n *node) goBackTo(s snapshot) {
	n.powerOff()
	synctest.Wait() // the goroutines of its processes have returned
	dir, simulated := n.cfg.Node.DataDir, image{}
	for name, data := range s.simulated {
		simulated[dir+name] = data
	}
	n.host.SetImage(simulated)
	n.c.must(errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o700)))
	for name, data := range s.real {
		n.c.must(errors.Join(os.MkdirAll(filepath.Dir(dir+name), 0o700), os.WriteFile(dir+name, data, 0o600)))
	}
}

// wipe cuts the power of a node, and empties its disk but for its certificates and its list of
// members, which 'backup restore --node-only' returns. The node stays off.
func (n *node) wipe() {
	kept := snapshot{real: image{}}
	for name, data := range n.snapshot().real {
		if strings.HasPrefix(name, identity.Dir("/")+"/") || name == "/members.json" {
			kept.real[name] = data
		}
	}
	n.goBackTo(kept)
}

// clone returns a machine that is off, with the configuration and a copy of the disk of n.
// It has the cluster address of n too, unless it is renumbered.
func (n *node) clone(renumbered bool) *node {
	c := n.c
	from, to := filepath.Dir(n.cfg.File), filepath.Join(c.spec.Dir, fmt.Sprint("clone", len(c.machines)))
	text, at := strings.ReplaceAll(n.cfg.Text, from, to), n.cfg.Cluster.Address
	if renumbered {
		at = netip.AddrPortFrom(c.clusterAddress(address(100+len(c.machines))), at.Port())
		text = strings.ReplaceAll(text, n.cfg.Cluster.Address.String(), at.String())
	}
	c.must(os.MkdirAll(to, 0o700))
	file := filepath.Join(to, filepath.Base(n.cfg.File))
	c.must(os.WriteFile(file, []byte(text), 0o600))
	cfg, err := config.Load(file)
	c.must(err)
	twin := c.addHost(cfg)
	twin.role = n.role
	twin.goBackTo(n.snapshot())
	twin.id, err = identity.Load(cfg.Node.DataDir, n.name)
	c.must(err)
	return twin
}
