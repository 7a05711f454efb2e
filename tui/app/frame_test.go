package app

import (
	"testing"
	"time"

	"bellwether/controller/admin/admintest"
	"bellwether/tui/viewtest"
)

func TestATickRedrawsOnlyWhenNoStatusDoes(t *testing.T) {
	status := viewtest.Small().Status
	w := newWindow(t, admintest.Serve(t, &admintest.Source{State: status}), &status)
	text := "first"
	w.m.aside = func() string { return text }
	before := w.m.View().Content

	w.tell(tickMsg(w.at.Add(time.Second / 2)))
	if w.m.View().Content != before {
		t.Error("a tick between two statuses drew the window")
	}
	w.tell(newsMsg{Status: &status, At: w.at.Add(time.Second)})
	w.shows("first")

	text = "the node is silent"
	w.tell(tickMsg(w.at.Add(2 * time.Second)))
	w.shows(text)
}
