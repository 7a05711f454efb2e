package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"bellwether/appliance/config"
)

// Rejoin sets the store and the Raft log of a stopped node aside, and returns their new names.
// The log goes last: it keeps the node from starting with its old store.
func Rejoin(cfg *config.Config) (aside []string, err error) {
	suffix := ".before-rejoin-" + time.Now().UTC().Format("20060102T150405.000")
	for _, name := range []string{"store", "raft"} {
		dir := filepath.Join(cfg.Node.DataDir, name)
		if err := os.Rename(dir, dir+suffix); err == nil {
			aside = append(aside, dir+suffix)
		} else if !errors.Is(err, fs.ErrNotExist) {
			return aside, fmt.Errorf("set the old data aside: %w", err)
		}
	}
	return aside, nil
}
