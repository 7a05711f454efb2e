package frontproc

import (
	"context"
	"os"
	"path/filepath"

	"bellwether/appliance/config"
	"bellwether/controller/consensus"
)

// Fenced is workerproc.Options.Fenced for a node.
func Fenced(cfg *config.Config) func(node string) bool {
	return func(node string) bool { return consensus.Fenced(filepath.Join(cfg.Node.DataDir, "raft"), node) }
}

// StartedFile exists once a front of the running node has had a leader. The front that
// follows a crash then does not wait for the other node of two. A starting node removes the file.
func StartedFile(cfg *config.Config) string { return filepath.Join(cfg.Node.RunDir, "front.started") }

func restarted(cfg *config.Config) bool {
	_, err := os.Stat(StartedFile(cfg))
	return err == nil
}

func (p *Process) markStarted(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-p.ctl.Replayed():
		if err := os.WriteFile(StartedFile(p.cfg), nil, 0o600); err != nil {
			p.log.Warn("record the start of the front", "err", err)
		}
	}
}
