package app

import (
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/tui/viewtest"
)

func TestANodeIsAddedFromTheNodesScreen(t *testing.T) {
	status := viewtest.Small().Status
	w := newWindow(t, admintest.Serve(t, &admintest.Source{State: status}), &status)
	w.press("3", "a", "n", "4", "enter", "right", "enter", "enter")
	w.answer()
	w.shows("node n4 will not vote")
	w.hides("bwjoin1-")
	w.press("right", "enter")
	w.answer()
	w.shows("bwjoin1-n4-worker", "Fingerprint 1a2b-3c4d-5e6f-7a8b-9c0d")
	w.press("esc")
	w.hides("bwjoin1-", "Add node")
}
