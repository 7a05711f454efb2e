package export

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// Path is the whole path of a file that somebody names.
func Path(name string) string {
	if rest, ok := strings.CutPrefix(name, "~/"); ok {
		if home, err := os.UserHomeDir(); err == nil {
			return filepath.Join(home, rest)
		}
	}
	if path, err := filepath.Abs(name); err == nil && name != "" && !strings.HasSuffix(name, "/") {
		return path
	}
	return name
}

// Create writes a new file; only its owner may read what people said.
func Create(path string, data []byte) error {
	folder := filepath.Dir(path)
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	switch {
	case errors.Is(err, fs.ErrExist):
		return fmt.Errorf("%s already exists; choose another name", path)
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("directory %s does not exist; choose another one", folder)
	case errors.Is(err, fs.ErrPermission), errors.Is(err, syscall.EROFS):
		return fmt.Errorf("no permission to write to %s; choose another directory, as in %s", folder, filepath.Join(os.TempDir(), filepath.Base(path)))
	case err != nil:
		return fmt.Errorf("write the file: %w", err)
	}
	_, err = f.Write(data)
	if err = errors.Join(err, f.Close()); err != nil {
		_ = os.Remove(path) // the first error is the cause
		return fmt.Errorf("write the file: %w", err)
	}
	return nil
}
