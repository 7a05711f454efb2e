package checkup

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"bellwether/appliance/trust/identity"
	"bellwether/controller/api"
	"bellwether/controller/consensus"
	"bellwether/controller/monitor/alarm"
)

func TestANodeWithoutAQuorumFails(t *testing.T) {
	for _, tt := range []struct {
		name          string
		alarm         alarm.Definition
		begun, quorum bool
		want          Result
	}{
		{"the majority is down", alarm.NoQuorum, true, false, Failed},
		{"nobody is elected", alarm.NoLeader, true, false, Failed},
		{"the voter of two waits for the other", alarm.ControllersWaiting, true, false, Failed},
		{"it was removed while it was down", alarm.ControllersRemoved, true, false, Failed},
		{"its log is empty, and nobody leads", alarm.ControllersReturning, true, false, Failed},
		{"it catches up with a leader", alarm.ControllersReturning, true, true, Warning},
		{"a new cluster waits for its nodes", alarm.ControllersWaiting, false, false, Warning},
		{"two nodes lack a witness", alarm.SinglePointOfFailure, true, true, Warning},
	} {
		s := api.Status{Quorum: tt.quorum, Alarms: []api.Alarm{alarm.NodeDown.Alarm("n2", "n2", "down"), tt.alarm.Alarm("", "n1", "why")}}
		if got := quorum(s, tt.begun); len(got) != 1 || got[0].Result != tt.want || got[0].Do == "" {
			t.Errorf("%s: got %q, want one that is %s", tt.name, got, tt.want)
		}
	}
}

func TestARefusedNodeFailsUntilItTriesAgain(t *testing.T) {
	dir := t.TempDir()
	if got := refused(dir); got != nil {
		t.Errorf("a node that never ran: %q", got)
	}
	if err := errors.Join(os.Mkdir(filepath.Join(dir, "raft"), 0o700), identity.SaveRefusal(dir, consensus.ErrRemoved)); err != nil {
		t.Fatal(err)
	}
	if got := refused(dir); len(got) != 1 || got[0].Result != Failed || !strings.Contains(got[0].Text, "78: this node was removed") || !strings.Contains(got[0].Do, "new token") {
		t.Errorf("a removed node: %q", got)
	}
	if err := identity.ClearRefusal(dir); err != nil || refused(dir) != nil {
		t.Errorf("after a start: %q, %v", refused(dir), err)
	}
}
