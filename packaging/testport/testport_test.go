package testport

import "testing"

func TestAClaimedBlockIsSkipped(t *testing.T) {
	held := Reserve(t)
	tried.Add(-1)
	if next := Reserve(t); next == held {
		t.Errorf("port %d is reserved twice", held)
	}
}
