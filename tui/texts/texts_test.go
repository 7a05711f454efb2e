package texts_test

import (
	"strings"
	"testing"
	"time"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/texts"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func TestTextsAreListedAndSent(t *testing.T) {
	c := viewtest.Small()
	node := admintest.Serve(t, &admintest.Source{Texts: []api.SMS{
		{ID: 3, Time: c.Now.Add(-time.Minute), From: "sip:Gate%201@example.org", To: "tel:+15550100002", Part: 2, Parts: 2, State: api.SMSWaiting, Reason: "not registered"},
		{ID: 2, Time: c.Now.Add(-time.Hour), From: "tel:+15550100002", To: "sip:alice@example.org", Report: true, State: "delivered"},
		{ID: 1, Time: c.Now.Add(-9 * time.Hour), From: "sip:%1B[2J@example.org", To: "tel:+15550100002", State: "expired"},
	}})
	do := func(s view.Screen, m ...view.Msg) view.Screen {
		s, asks := viewtest.Fold(t, s, &c, m...)
		s, _ = viewtest.Answer(t, s, &c, node, asks)
		return s
	}
	s := do(texts.New(""), view.Opened{})
	viewtest.Golden(t, "list", s, c)
	_, asks := viewtest.Fold(t, s, &c, viewtest.Press("a"))
	do(asks[0].(view.Open).Screen, viewtest.Type("carol"), viewtest.Press("tab"), viewtest.Type("hello"), viewtest.Point("[ Send"))
	got := strings.Join(viewtest.Lines(do(s, viewtest.Press("f")), c, viewtest.Sizes[1]), "\n")
	if !strings.Contains(got, "2 waiting") || !strings.Contains(got, "carol") || strings.Contains(got, "expired") {
		t.Errorf("want the two that wait in\n%s", got)
	}
	_, asks = viewtest.Fold(t, s, &c, viewtest.Press("d"))
	do(asks[0].(view.Open).Screen, viewtest.Point("[ Discard"))
	if got := strings.Join(viewtest.Lines(do(texts.New(""), view.Opened{}), c, viewtest.Sizes[1]), "\n"); !strings.Contains(got, "cancelled") {
		t.Errorf("want a cancelled one in\n%s", got)
	}
}
