package cli

import (
	"fmt"
	"os"
	"path/filepath"

	"bellwether/appliance/config"
	"bellwether/appliance/lab/standalone"
)

const standaloneContents = "the settings and groups for web calls"

// restoreTarget gives a standalone node the data directory that its file stands for. A
// configuration from a backup, or a copied one, still names the directory that it came from.
func restoreTarget(cfg *config.Config) (*config.Config, error) {
	file, err := filepath.Abs(cfg.File)
	if err != nil || !cfg.Standalone {
		return cfg, err
	}
	named, missing := os.Stat(file)
	own := filepath.Join(cfg.Node.DataDir, standalone.ConfigName)
	switch ofDirectory := filepath.Base(file) == standalone.ConfigName; {
	case file == DefaultConfig && missing != nil:
		return cfg.MovedTo("")
	case ofDirectory && missing != nil:
		return cfg.MovedTo(filepath.Dir(file))
	case missing != nil:
		return nil, usagef("%s does not exist; name the directory to restore into, with -c DIRECTORY/%s", file, standalone.ConfigName)
	case ofDirectory && file != DefaultConfig:
		stored, err := os.Stat(own)
		if (err == nil || exists(filepath.Join(filepath.Dir(file), "raft"))) && !os.SameFile(named, stored) {
			return nil, fmt.Errorf("%s names the data directory %s; give -c %s to restore there, or remove the file to restore into %s",
				file, cfg.Node.DataDir, own, filepath.Dir(file))
		}
	}
	return cfg, nil
}
