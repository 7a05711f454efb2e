package configfile

import (
	"os"
	"path/filepath"

	"bellwether/appliance/sys/durable"
)

// Saved is the file in the directory of a node or a PN that has the configuration before the last apply.
type Saved struct{ Dir string }

func (s Saved) path() string { return filepath.Join(s.Dir, "config-rollback.json") }

// Read returns the file.
func (s Saved) Read() ([]byte, error) { return os.ReadFile(s.path()) }

// Write replaces the file, or leaves the last one.
func (s Saved) Write(data []byte) error { return durable.WriteFile(s.path(), data, 0o600) }
