//go:build integration || soak

package release

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/media/mediaserver/filestore"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func audioFiles(dir string) []string {
	files, _ := filepath.Glob(filepath.Join(dir, filestore.Folder, "*[0-9]"))
	return files
}

// awaitMigration waits until a node or a PN has its stored message, greeting and prompt in files.
func awaitMigration(t *testing.T, dir, log string) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() error {
		if files := audioFiles(dir); len(files) < 3 || !strings.Contains(readFile(t, log), "audio is migrated to files") {
			return fmt.Errorf("the migration has written %q, and not ended", files)
		}
		return nil
	})
}
