package viewtest

import (
	"strings"
	"testing"

	"bellwether/tui/view"
)

// Session drives a screen whose Calls need no client, and answers them at once.
type Session struct {
	*testing.T
	Context view.Context
	Screen  view.Screen // the last one that was opened
	Said    string      // last
}

// Open opens a screen in a room of 120x37.
func Open(t *testing.T, s view.Screen, c view.Context) *Session {
	c.Width, c.Height = 120, 37
	return (&Session{T: t, Context: c, Screen: s}).Do(view.Opened{})
}

// Do folds messages, as Fold does.
func (s *Session) Do(messages ...view.Msg) *Session {
	s.Helper()
	for _, m := range messages {
		var asks, more []view.Ask
		s.Screen, asks = Fold(s.T, s.Screen, &s.Context, m)
		s.Screen, more = Answer(s.T, s.Screen, &s.Context, nil, asks)
		for _, a := range append(asks, more...) {
			switch a := a.(type) {
			case view.Open:
				s.Screen = a.Screen
				s.Do(view.Opened{})
			case view.Say:
				s.Said = a.Text
			}
		}
	}
	return s
}

// Lines are what the screen draws, without styles.
func (s *Session) Lines() []string {
	return Lines(s.Screen, s.Context, Size{s.Context.Width, s.Context.Height})
}

// Shows fails the test for each text that the screen lacks.
func (s *Session) Shows(texts ...string) {
	s.Helper()
	got := strings.Join(s.Lines(), "\n")
	for _, want := range texts {
		if !strings.Contains(got, want) {
			s.Errorf("%q is not in\n%s", want, got)
		}
	}
}
