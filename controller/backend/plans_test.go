package backend

import (
	"math/rand"
	"strings"
	"testing"
	"testing/quick"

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

func TestAnyTextCanBeWrittenToTheAuditLog(t *testing.T) {
	taken := func(target, detail string) bool {
		c := entry("root@n1", "backup create", target, detail, "done")
		return c.Validate() == nil
	}
	for _, s := range []string{" ", "\xff", "a\nb", "\u200b", "x\u00a0", strings.Repeat("é", 700), strings.Repeat("x", 899) + "é"} {
		if !taken(s, s) {
			t.Errorf("%q is not written down", s)
		}
	}
	if err := quick.Check(taken, &quick.Config{Rand: rand.New(rand.NewSource(1))}); err != nil {
		t.Error(err)
	}
}
