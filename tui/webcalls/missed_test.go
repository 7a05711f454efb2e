package webcalls_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
	"bellwether/tui/webcalls"
)

// openMissed returns the screen of missed calls, and what folds a message with the node's answers.
func openMissed(t *testing.T, c *view.Context, calls []api.MissedCall) (view.Screen, func(view.Screen, view.Msg) view.Screen) {
	s, node := open(t, c, &admintest.Source{Unanswered: calls})
	do := func(s view.Screen, m view.Msg) view.Screen {
		s, asks := viewtest.Fold(t, s, c, m)
		s, asks = viewtest.Answer(t, s, c, node, asks)
		s, _ = viewtest.Answer(t, s, c, node, asks)
		return s
	}
	return do(dialog(t, s, c, press("m")), view.Opened{}), do
}

func TestAMissedCallIsReadAndMarked(t *testing.T) {
	c := viewtest.Small()
	s, do := openMissed(t, &c, viewtest.MissedCalls())
	viewtest.Golden(t, "missed", s, c)
	one := do(dialog(t, s, &c, enter), view.Opened{})
	viewtest.Golden(t, "missed-call", one, c)
	shows(t, do(one, press("d")), c, "done, by ops@n1")
	s = do(s, press("a"))
	shows(t, s, c, "2 open", "Grace", "Jon")
	shows(t, do(s, press("d")), c, "3 open")
}

func TestOlderMissedCallsAreOnFurtherPages(t *testing.T) {
	c, calls := viewtest.Small(), make([]api.MissedCall, 201)
	for i := range calls {
		calls[i] = api.MissedCall{ID: fmt.Sprint(i), Name: fmt.Sprint("visitor ", i)}
	}
	s, do := openMissed(t, &c, calls)
	s = do(s, press("right"))
	shows(t, s, c, "201 open; page 2", "visitor 200")
	shows(t, do(s, press("left")), c, "visitor 0")
}

func TestAnOddMessageStaysText(t *testing.T) {
	c, m := viewtest.Small(), api.MissedCall{ID: "1"}
	for _, odd := range viewtest.Odd {
		m.Text += fmt.Sprintf("%.40s\n", odd)
	}
	m.Name, m.Number, m.Fields = m.Text, m.Text, []api.FormAnswer{{Name: m.Text}}
	s, do := openMissed(t, &c, []api.MissedCall{m})
	viewtest.Check(t, s, c)
	viewtest.Check(t, do(dialog(t, s, &c, enter), view.Opened{}), c)
}

func TestTheNumberIsShownOnce(t *testing.T) {
	m := api.MissedCall{Number: "4711", Fields: []api.FormAnswer{{Name: "number", Value: "4711"}, {Name: "number", Value: "0815"}}}
	if got := fmt.Sprint(webcalls.DescribeMissed(m, time.Time.String)); strings.Count(got, "4711") != 1 || !strings.Contains(got, "0815") {
		t.Error(got)
	}
}
