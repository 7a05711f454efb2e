package standalone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"bellwether/appliance/config"
	"bellwether/appliance/ops/webproxy"
	"bellwether/appliance/sys/durable"
	"bellwether/appliance/trust/identity"
	"bellwether/appliance/trust/pki"
)

// claim keeps other commands out of the directory until the file is closed. It waits for the
// node of a command that was killed, which may still be ending its calls.
func claim(ctx context.Context, cfg *config.Config) (*os.File, error) {
	dir := cfg.Node.DataDir
	if c, err := pki.LoadCluster(identity.Dir(dir)); err == nil && c.Name != webproxy.ClusterName {
		return nil, fmt.Errorf("%s has the data of cluster %s; choose another directory", dir, c.Name)
	}
	name := filepath.Join(dir, "serve.lock")
	if err := cmp.Or(os.MkdirAll(dir, 0o700), os.WriteFile(name, nil, 0o600)); err != nil {
		return nil, fmt.Errorf("use the data directory: %w", err)
	}
	lock, err := identity.Hold(name)
	if errors.Is(err, identity.ErrHeld) {
		return nil, fmt.Errorf("webcall serve is already running in %s; 'bellwether status -c %s' shows it", dir, cfg.File)
	} else if err != nil {
		return nil, fmt.Errorf("lock the data directory: %w", err)
	}
	for began := time.Now(); ctx.Err() == nil && time.Since(began) < stopTimeout; time.Sleep(20 * time.Millisecond) {
		if node, err := identity.Hold(dir); err == nil {
			return lock, node.Close()
		}
	}
	return nil, errors.Join(fmt.Errorf("a node is already running in %s; stop it, or choose another directory", dir), lock.Close())
}

// install writes the configuration, and the certificates of a new node.
func (r *run) install(cfg *config.Config) error {
	if err := check(cfg); err != nil {
		return err
	}
	if _, err := os.Stat(identity.Dir(r.Dir)); errors.Is(err, fs.ErrNotExist) {
		if err := r.Found(cfg); err != nil {
			return err
		}
	}
	old, err := os.ReadFile(cfg.File)
	if string(old) == cfg.Text {
		return nil
	} else if !isEmpty(old) {
		suffix := ".old"
		if _, damaged := config.Document("", old); damaged != nil {
			suffix = ".damaged"
		}
		err = durable.WriteFile(cfg.File+suffix, old, 0o600)
	}
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		err = durable.WriteFile(cfg.File, []byte(cfg.Text), 0o600)
	}
	if err != nil {
		return fmt.Errorf("store the configuration: %w", err)
	}
	return nil
}
