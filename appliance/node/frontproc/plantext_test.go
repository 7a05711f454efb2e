package frontproc

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"testing/quick"
	"time"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

// A plan can have nothing to do, as the drain of a node whose groups are served
// elsewhere already; it is still written to the audit log.
func TestAPlanWithoutStepsCanBeWrittenDown(t *testing.T) {
	for _, pl := range []api.Plan{{}, {Steps: []api.PlanStep{{Text: "move group 1 from s1 to s2"}}}} {
		c := state.Command{PutAudit: &state.PutAudit{Entry: state.AuditEntry{
			At: 1, Who: "root@n1", What: "node drain", Target: "n1", Detail: planText(pl), Result: "done",
		}}}
		if err := c.Validate(); err != nil {
			t.Errorf("%q: %v", planText(pl), err)
		}
	}
}

// TestNobodyKeepsOutOfTheAuditLog by what he writes.
func TestNobodyKeepsOutOfTheAuditLog(t *testing.T) {
	taken := func(target, detail string) bool {
		c := entry("root@n1", "backup create", target, detail, "done")
		return c.Validate() == nil
	}
	for _, s := range []string{" ", "\xff", "a\nb", "\u200b", "x\u00a0", strings.Repeat("é", 700), strings.Repeat("x", 899) + "é"} {
		if !taken(s, s) {
			t.Errorf("%q is not written down", s)
		}
	}
	if err := quick.Check(taken, nil); err != nil {
		t.Error(err)
	}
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
}
