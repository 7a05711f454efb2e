package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/trust/identity"
)

// once keeps a second node from running in the same directories. The function
// that it returns lets go of them; so does the end of the process.
func once(cfg *config.Config) (release func(), err error) {
	data, err := identity.Hold(cfg.Node.DataDir)
	if err != nil {
		return nil, refused(err, cfg, "node.data_dir", cfg.Node.DataDir)
	}
	run, err := identity.Hold(cfg.Node.RunDir)
	if err != nil {
		data.Close()
		return nil, refused(err, cfg, "node.run_dir", cfg.Node.RunDir)
	}
	return func() { run.Close(); data.Close() }, nil
}

// ending is how long the processes of a node that was killed may take to end. A
// large one needs a second for it, during which it keeps its ports and files.
const ending = 10 * time.Second

// remains returns the lock that all processes of a node have open, as soon as
// those of an earlier run have ended.
func remains(ctx context.Context, cfg *config.Config, log *slog.Logger) (*os.File, error) {
	ctx, cancel := context.WithTimeout(ctx, ending)
	defer cancel()
	file, err := lockFile(cfg)
	if err != nil {
		return nil, err
	}
	for said := false; ; said = true {
		f, err := identity.Hold(file)
		if !errors.Is(err, identity.ErrHeld) {
			return f, err
		}
		if !said {
			log.Warn("killed processes of this node are still exiting; wait for them")
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("processes of an earlier run are still running in node.run_dir %s; stop them (pgrep -af bellwether lists them), then start the node again", cfg.Node.RunDir)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// lockFile is the file that the processes of a node have open. It is for nothing
// else: what others lock as well would keep them waiting while the node runs.
func lockFile(cfg *config.Config) (string, error) {
	name := filepath.Join(cfg.Node.RunDir, "processes.lock")
	f, err := os.OpenFile(name, os.O_CREATE|os.O_RDONLY, 0o600)
	if err != nil {
		return "", fmt.Errorf("open the lock of the node's processes: %w", err)
	}
	return name, f.Close()
}

func refused(err error, cfg *config.Config, key, dir string) error {
	if errors.Is(err, identity.ErrHeld) {
		return fmt.Errorf("a node is already running in %s %s; bellwether status -c %s shows it", key, dir, cfg.File)
	}
	return fmt.Errorf("lock %s: %w", key, err)
}
