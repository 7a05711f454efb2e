package hss

import (
	"testing"

	"bellwether/controller/admin/admintest"
	"bellwether/tui/form"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func TestThePeersAndAProbe(t *testing.T) {
	node := admintest.Serve(t, new(admintest.Source))
	s := &viewtest.Session{T: t, Context: viewtest.Small(), Screen: New()}
	s.Context.Width, s.Context.Height = 120, 37
	send := func(messages ...view.Msg) {
		for _, m := range messages {
			screen, asks := viewtest.Fold(t, s.Screen, &s.Context, m)
			screen, more := viewtest.Answer(t, screen, &s.Context, node, asks)
			s.Screen = screen
			for _, a := range append(asks, more...) {
				if open, ok := a.(view.Open); ok {
					s.Screen = open.Screen
				}
			}
		}
	}
	send(view.Opened{})
	s.Shows("hss2.ims.test: connection refused")
	viewtest.Golden(t, "peers", s.Screen, s.Context)
	const enter = viewtest.Press("enter")
	send(viewtest.Press("p"), viewtest.Type("alice"), enter, enter, enter)
	s.Shows("UAR: 2002 SUBSEQUENT_REGISTRATION")
	viewtest.Golden(t, "probe", s.Screen, s.Context)
}

func TestReplacingASIM(t *testing.T) {
	node := admintest.Serve(t, new(admintest.Source))
	s := &viewtest.Session{T: t, Context: viewtest.Small(), Screen: New()}
	_, asks := viewtest.Fold(t, s.Screen, &s.Context, viewtest.Press("s"))
	s.Screen = asks[0].(view.Open).Screen
	s.Shows("Move the number at the HSS first")
	said, err := replaceForm().Send(t.Context(), node, form.Values{"old": " 001", "new": "002 "})
	if err != nil || said != "002 replaces 001" {
		t.Errorf("got %q, %v", said, err)
	}
}
