package identity

import (
	"os"
	"path/filepath"

	"bellwether/appliance/sys/durable"
)

const renumberedFile = "renumbered"

// Renumbered reports whether Members has addresses that the cluster may not have committed yet.
func Renumbered(dataDir string) bool {
	_, err := os.Lstat(filepath.Join(dataDir, renumberedFile))
	return err == nil
}

// MarkRenumbered sets what Renumbered reports.
func MarkRenumbered(dataDir string, pending bool) error {
	path := filepath.Join(dataDir, renumberedFile)
	if !pending {
		return os.RemoveAll(path)
	}
	return durable.WriteFile(path, nil, 0o600)
}
