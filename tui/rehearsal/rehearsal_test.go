package rehearsal_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/tui/rehearsal"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

// drilled is a cluster with a drill that says three lines and ends with an error, or none.
func drilled(end error) view.Context {
	c := viewtest.Troubled()
	c.Drill = func(_ context.Context, say func(string)) (string, error) {
		for i := range 3 {
			say(fmt.Sprintf("s%d        failover  outage   3%d ms; lost: 0 registrations, 0 confirmed calls, 0 ringing calls", i+1, i))
		}
		return "3 switches: outage 31 ms (median), 32 ms at most\nlost: 0 registrations, 0 confirmed calls, 0 ringing calls\n" +
			"time until a call rings a phone behind a NAT:\n" +
			"on   acts like   median       at most   calls missed  refused  BYEs lost\n" +
			"TLS  linphone     0.1 s         1.0 s        0 of 36        0          0\n" +
			"TLS  baresip      0.1 s   over 15.0 s       15 of 48        0          0\n", end
	}
	return c
}

func TestADrillInPictures(t *testing.T) {
	c := drilled(nil)
	viewtest.Golden(t, "before", rehearsal.New(), c)
	begun, asks := viewtest.Fold(t, rehearsal.New(), &c, viewtest.Press("right"), viewtest.Press("enter"))
	c.Now = c.Now.Add(7 * time.Second)
	viewtest.Golden(t, "begun", begun, c)
	over, _ := viewtest.Answer(t, begun, &c, nil, asks)
	viewtest.Golden(t, "over", over, c)
}

func TestADrillBeginsAtCancelAndIsStoppedByEsc(t *testing.T) {
	c := drilled(nil)
	if _, asks := viewtest.Fold(t, rehearsal.New(), &c, viewtest.Press("enter")); len(asks) != 1 || asks[0] != (view.Close{}) {
		t.Errorf("enter asks for %v", asks)
	}
	if _, asks := viewtest.Fold(t, rehearsal.New(), &c, viewtest.Press("right"), viewtest.Press("enter"), viewtest.Press("esc")); asks[0] != (view.Close{}) {
		t.Errorf("esc asks for %v", asks)
	}
}

func TestALostDrillSaysSo(t *testing.T) {
	c := drilled(errors.New("the drill was not passed"))
	s, asks := viewtest.Fold(t, rehearsal.New(), &c, viewtest.Press("right"), viewtest.Press("enter"))
	s, _ = viewtest.Answer(t, s, &c, nil, asks)
	if got := strings.Join(viewtest.Lines(s, c, viewtest.Sizes[0]), "\n"); !strings.Contains(got, "the drill was not passed") {
		t.Errorf("it shows\n%s", got)
	}
}

func TestADrillMaySayALotOfOddThings(t *testing.T) {
	c := drilled(nil)
	s, _ := viewtest.Fold(t, rehearsal.New(), &c, viewtest.Press("right"), viewtest.Press("enter"))
	for i := range 3000 {
		s, _ = s.Update(&c, view.Answer{More: true, Value: viewtest.Odd[i%len(viewtest.Odd)]})
	}
	c.Width, c.Height = 200, 10000
	if n := len(s.View(&c, c.Width, c.Height)); n > 3000 {
		t.Errorf("%d lines are kept", n)
	}
	s, _ = viewtest.Fold(t, rehearsal.New(), &c, viewtest.Press("right"), viewtest.Press("enter"))
	for _, odd := range viewtest.Odd {
		s, _ = s.Update(&c, view.Answer{More: true, Value: odd})
	}
	viewtest.Check(t, s, c)
}

func TestYesBeginsADrill(t *testing.T) {
	c := drilled(nil)
	s, asks := viewtest.Fold(t, rehearsal.New(), &c, viewtest.Press("y"))
	s, _ = viewtest.Answer(t, s, &c, nil, asks)
	if got := strings.Join(viewtest.Lines(s, c, viewtest.Sizes[0]), "\n"); !strings.Contains(got, "3 switches") {
		t.Errorf("it shows\n%s", got)
	}
}
