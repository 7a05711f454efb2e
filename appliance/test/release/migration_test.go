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

const chunkRelease = "8ff2034" // the last that keeps audio in records

func audioFiles(dir string) []string {
	files, _ := filepath.Glob(filepath.Join(dir, filestore.Folder, "*[0-9]"))
	return files
}

// awaitAudioFiles waits until a node or a PN has its stored message, greeting and prompt in files.
func (r *release) awaitAudioFiles(t *testing.T, v voicemail, dir, log string) {
	t.Helper()
	want := len(v.Tones)
	if v.Message != nil {
		want++
	}
	eventually.NoError(t, soak.HangTimeout, func() error {
		if files := audioFiles(dir); len(files) < want || r.name == chunkRelease && !strings.Contains(readFile(t, log), "audio is migrated to files") {
			return fmt.Errorf("the migration has written %q, and not ended", files)
		}
		return nil
	})
}
