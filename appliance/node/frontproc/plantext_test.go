package frontproc

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// TestNobodyKeepsOutOfTheAuditLog by what he writes.
func TestNobodyKeepsOutOfTheAuditLog(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := start(t, Options{})
		dir := t.TempDir()
		for i, file := range []string{dir + strings.Repeat("/.", 300) + "/long.tar", filepath.Join(dir, "two\nlines.tar")} {
			_, err := n.admin.Backup(t.Context(), file)
			log, other := n.admin.Audit(t.Context(), time.Time{})
			if err := errors.Join(err, other); err != nil {
				t.Fatal(err)
			}
			if len(log.Entries) != i+1 || log.Entries[i].What != "backup create" || !strings.HasPrefix(log.Entries[i].Target, dir) {
				t.Errorf("a backup in %.100q is not in the log: %+v", file, log.Entries)
			}
		}
	})
}
