package consensus

import (
	"log/slog"
	"path/filepath"
	"testing"
)

func TestARestoredNodeGivesTheOthersNoLink(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "raft")
	if _, err := Restore(dir, "n1", []string{"n1", "n2"}, newReplica(slog.New(slog.DiscardHandler)).current()); err != nil {
		t.Fatal(err)
	}
	if own, other := Fenced(dir, "n1"), Fenced(dir, "n2"); own || !other {
		t.Errorf("n1 is fenced: %t, n2: %t; want only n2", own, other)
	}
}
