package plan

import (
	"strings"
	"testing"
	"time"

	"bellwether/controller/failover"
	"bellwether/controller/failover/membership"
	"bellwether/controller/state"
)

var nothingOnlyHere = []membership.Difference{{Node: "n2", Answers: true}}

func TestARejoinWantsTheNodeNamedIfOperatorsChangesMayBeLost(t *testing.T) {
	type entries = []state.AuditEntry
	removal := entries{{What: "subscriber remove", Target: "u1"}}
	restore := entries{failover.Restored("n2", time.Unix(1, 0)).PutAudit.Entry}
	compared := func(ours, theirs entries) Situation {
		return Situation{Differences: []membership.Difference{{Node: "n2", Answers: true, Ours: ours, Theirs: theirs}}}
	}
	for _, tt := range []struct {
		name         string
		s            Situation
		named, loses string
	}{
		{"only the cluster has changes", compared(nil, removal), "", "none of them an operator's"},
		{"a removal is only here", compared(removal, nil), "n1", "subscriber remove (u1)"},
		{"the cluster was restored", compared(removal, restore), "", "subscriber remove (u1)"},
		{"a restore here is abandoned", compared(restore, removal), "", "none of them an operator's"},
		{"the cluster does not answer", Situation{Differences: []membership.Difference{{}}}, "n1", "cannot be listed"},
		{"the log could not be copied", Situation{}, "n1", "cannot be listed"},
		{"there is no log", Situation{Log: LogEmpty}, "", "messages"},
	} {
		tt.s.Self = "n1"
		if named, loses := strings.Join(tt.s.Rejoin("").Off, " "), tt.s.RejoinLoses(); named != tt.named || !strings.Contains(loses, tt.loses) {
			t.Errorf("%s: it wants %q named and loses %q; want %q and %q", tt.name, named, loses, tt.named, tt.loses)
		}
	}
}
