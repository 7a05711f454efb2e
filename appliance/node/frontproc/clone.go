package frontproc

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"bellwether/appliance/sys/supervisor"
	"bellwether/controller/consensus"
	"bellwether/controller/mesh"
)

// addressFile, in the data directory, has the cluster address of the node's last start.
const addressFile = "address"

// refuseClone stops a starting node if another machine already runs as that node. Any other fault
// of mc shows when the cluster port is opened.
func (p *Process) refuseClone(ctx context.Context, mc mesh.Config) error {
	if restarted(p.cfg) || consensus.Superseded(filepath.Join(p.cfg.Node.DataDir, "raft")) != nil { // the latter does not start anyway
		return nil
	}
	file := filepath.Join(p.cfg.Node.DataDir, addressFile)
	text, _ := os.ReadFile(file) // a new node has none
	former := strings.TrimSpace(string(text))
	if err := mesh.CheckClone(ctx, mc, former); errors.Is(err, mesh.ErrCloned) {
		return supervisor.Unfit{Why: err}
	}
	if former == mc.Addr {
		return nil
	}
	if err := os.WriteFile(file, []byte(mc.Addr+"\n"), 0o600); err != nil {
		p.log.Warn("record the cluster address", "err", err)
	}
	return nil
}
