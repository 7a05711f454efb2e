package trunks

import (
	"slices"
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

type (
	text  = viewtest.Type
	press = viewtest.Press
)

const enter = press("enter")

// drive opens the trunks, sends messages until a dialog closes, and follows the screens that open.
func drive(t *testing.T, node *api.Client, messages ...view.Msg) *viewtest.Session {
	t.Helper()
	s := &viewtest.Session{T: t, Context: viewtest.Small(), Screen: New()}
	s.Context.Width, s.Context.Height = 120, 37
	for queue := append([]view.Msg{view.Opened{}}, messages...); len(queue) > 0; {
		var asks, more []view.Ask
		s.Screen, asks = viewtest.Fold(t, s.Screen, &s.Context, queue[0])
		s.Screen, more = viewtest.Answer(t, s.Screen, &s.Context, node, asks)
		queue = queue[1:]
		for _, ask := range append(asks, more...) {
			switch ask := ask.(type) {
			case view.Close:
				queue = nil
			case view.Open:
				s.Screen, queue = ask.Screen, append([]view.Msg{view.Opened{}}, queue...)
			}
		}
	}
	return s
}

// submit is drive, and then accepts the remaining fields of a form.
func submit(t *testing.T, node *api.Client, messages ...view.Msg) *viewtest.Session {
	t.Helper()
	return drive(t, node, append(messages, slices.Repeat([]view.Msg{enter}, 20)...)...)
}

func TestFromATrunkToAnExplainedCall(t *testing.T) {
	node := admintest.Serve(t, new(admintest.Source))
	submit(t, node, press("a"), text("backup"), enter, text("192.0.2.7"), enter, text("555"), enter, text("hunter2"))
	submit(t, node, press("down"), press("e"))
	submit(t, node, press("o"), press("a"), text("any"), enter, enter, text("backup"))
	submit(t, node, press("o"), press("i"), text("030 555010"), enter, enter, text("alice, bob"))
	submit(t, node, press("u"), press("a"), text("bob"), enter, enter, text("030 5550122"))

	s := drive(t, node, press("down"))
	viewtest.Golden(t, "trunks", s.Screen, s.Context)
	s.Screen = viewtest.Detail(s.Screen)
	s.Shows("555, with a password", "192.0.2.1:5060", "no response")
	s = drive(t, node, press("o"))
	s.Shows("+4930555010", "trunk backup")
	viewtest.Golden(t, "routes", s.Screen, s.Context)
	s = drive(t, node, press("u"))
	viewtest.Golden(t, "callers", s.Screen, s.Context)
	s = drive(t, node, press("o"), press("E"))
	s.Shows("general, ambulance, fire", "help line")
	viewtest.Golden(t, "emergency", s.Screen, s.Context)
	s = submit(t, node, press("x"), text("089 1234567"), enter, text("bob"))
	s.Shows("trunk backup as +49891234567, caller id +49305550122")
	viewtest.Golden(t, "explanation", s.Screen, s.Context)

	said, err := Test("backup").(view.Call).Do(t.Context(), node, nil)
	if want := (view.Say{Text: "trunk backup is down: no response to OPTIONS", Bad: true}); err != nil || said != want {
		t.Errorf("the test says %v, %v", said, err)
	}
}

func TestRemovalsNeedConfirmation(t *testing.T) {
	node := admintest.Serve(t, new(admintest.Source))
	drive(t, node, press("d"), enter)
	drive(t, node, press("o"), press("d"), enter)
	drive(t, node, press("o")).Shows("trunk acme")
	drive(t, node, press("o"), press("d"), press("right"), enter)
	drive(t, node, press("o")).Shows("No routes")
	drive(t, node, press("d"), press("right"), enter)
	drive(t, node).Shows("No trunks")
}

func TestTheTrunksShowAndEndACallback(t *testing.T) {
	node := admintest.Serve(t, new(admintest.Source))
	s := drive(t, node)
	s.Context.Status.Callbacks = []api.Callback{{Number: "+4930555010", Caller: "sip:alice@example.org", Until: s.Context.Now}}
	s.Shows("Emergency callback until", "calls to +4930555010 ring sip:alice@example.org first")
	_, asks := viewtest.Fold(t, s.Screen, &s.Context, press("b"))
	s.Screen = asks[0].(view.Open).Screen
	s.Shows("+4930555010", "take their routes again")
}
