package identity

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"bellwether/appliance/sys/durable"
	"bellwether/controller/state"
)

// SchemaFile holds the newest state.Version that has run in a data directory. The package's
// preinst reads it, too.
func SchemaFile(dataDir string) string { return filepath.Join(dataDir, "schema") }

func schema(dataDir string) int {
	text, _ := os.ReadFile(SchemaFile(dataDir)) // none is the oldest
	n, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return n
}

// CheckSchema returns an error if a later version may have written what this one cannot read.
func CheckSchema(dataDir string) error {
	if n := schema(dataDir); n > state.Version {
		return fmt.Errorf("%s has schema %d, this version supports up to %d; reinstall the later version, or restore a pre-upgrade backup with 'bellwether backup list' and 'backup restore'", dataDir, n, state.Version)
	}
	return nil
}

// MarkSchema is CheckSchema for a node that is about to run.
func MarkSchema(dataDir string) error {
	if schema(dataDir) >= state.Version {
		return CheckSchema(dataDir)
	}
	if err := durable.WriteFile(SchemaFile(dataDir), fmt.Appendln(nil, state.Version), 0o600); err != nil {
		return fmt.Errorf("record the schema: %w", err)
	}
	return nil
}

// GiveBack gives what root has written into a data directory to the owner of that, as
// whom the node runs. Nothing outside it is touched, whatever links are in it.
func GiveBack(dataDir string) error {
	info, err := os.Stat(dataDir)
	if err != nil || os.Geteuid() != 0 || info.Sys().(*syscall.Stat_t).Uid == 0 {
		return nil
	}
	owner := info.Sys().(*syscall.Stat_t)
	root, err := os.OpenRoot(dataDir)
	if err != nil {
		return err
	}
	defer root.Close()
	return fs.WalkDir(root.FS(), ".", func(path string, _ fs.DirEntry, _ error) error {
		info, err := root.Lstat(path)
		if err != nil {
			return nil // the node has removed it
		}
		if s := info.Sys().(*syscall.Stat_t); s.Uid != 0 || path == "lost+found" || !info.IsDir() && s.Nlink > 1 {
			return nil
		}
		return root.Lchown(path, int(owner.Uid), int(owner.Gid))
	})
}
