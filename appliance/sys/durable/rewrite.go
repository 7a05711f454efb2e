package durable

import (
	"os"
	"path/filepath"
	"syscall"
)

// Rewrite is WriteFile for a file that exists, and keeps its mode, its owner and links to its name.
func Rewrite(name string, data []byte) error {
	name, err := filepath.EvalSymlinks(name)
	if err != nil {
		return err
	}
	old, err := os.Stat(name)
	if err != nil {
		return err
	}
	if err := WriteFile(name, data, old.Mode().Perm()); err != nil {
		return err
	}
	if owner, ok := old.Sys().(*syscall.Stat_t); ok && os.Geteuid() == 0 {
		return os.Lchown(name, int(owner.Uid), int(owner.Gid))
	}
	return nil
}
