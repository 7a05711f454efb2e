package app

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	tea "charm.land/bubbletea/v2"

	"bellwether/controller/admin/admintest"
	"bellwether/controller/api"
	"bellwether/tui/draw"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

// planner is before a node that plans failovers, and counts those that it does.
func planner(t *testing.T, done *int) (*window, *api.Status) {
	s := viewtest.Small().Status
	w := newWindow(t, admintest.Serve(t, &admintest.Source{
		State: s,
		Planned: func(r api.PlanRequest) (api.Plan, error) {
			return api.Plan{Request: r, Steps: []api.PlanStep{{Text: "switch the group of " + r.Target}}}, nil
		},
		Ran: func(api.PlanRun) (api.PlanResult, error) {
			*done++
			return api.PlanResult{Result: api.Done, OutageMS: 3.2}, nil
		},
	}), &s)
	w.press("2")
	return w, &s
}

func TestKeysTypedAheadOfThePlanDoNothing(t *testing.T) {
	done := 0
	w, _ := planner(t, &done)
	w.press("F", "right")
	w.answer()
	w.press("enter") // it is at Cancel: the plan was not seen when the other button was wanted
	w.answer()
	if done > 0 {
		t.Error("a failover was done whose plan nobody had seen")
	}
}

func TestWhileTheConnectionIsLostThePlanStaysAndNothingIsDone(t *testing.T) {
	done := 0
	w, s := planner(t, &done)
	w.press("F")
	w.answer()
	w.press("right")
	w.tell(newsMsg{Lost: "the node ended"})
	w.press("enter")
	w.answer()
	w.shows("LOST", "switch the group of p1", "not connected, so nothing can be changed")
	w.tell(newsMsg{Status: s, At: w.at})
	w.press("enter", "enter") // the second one is an accident
	w.answer()
	w.shows("Result  done, longest outage 3.2 ms")
	if done != 1 {
		t.Errorf("it was done %d times", done)
	}
}

// TestTheDialogIsAboutTheWorkerThatWasChosen even where that stands elsewhere when the
// key comes, or nowhere.
func TestTheDialogIsAboutTheWorkerThatWasChosen(t *testing.T) {
	done := 0
	w, s := planner(t, &done)
	w.wait()
	w.press("j", "j", "j")
	moved, gone := *s, *s
	moved.Workers = append([]api.Worker{s.Workers[5]}, s.Workers[:5]...)
	w.tell(newsMsg{Status: &moved, At: w.at})
	w.press("F")
	w.answer()
	w.shows("switch the group of p2")
	w.press("esc")
	gone.Workers = append(append([]api.Worker(nil), s.Workers[:3]...), s.Workers[4:]...)
	w.tell(newsMsg{Status: &gone, At: w.at})
	w.press("F")
	w.shows("fail over: no worker is selected")
	if len(w.m.layers) > 1 {
		t.Error("a dialog about another worker is open")
	}
}

// TestAnAnswerToNobody comes after the screen asked something else, or was closed.
func TestAnAnswerToNobody(t *testing.T) {
	done := 0
	w, _ := planner(t, &done)
	w.press("F")
	late := w.ask(w.asked()[0])
	w.press("esc", "j", "F")
	w.tell(late[0])
	w.hides("switch the group of p1")
	w.answer()
	w.shows("switch the group of i1")

	w.press("esc", "8")
	old := w.ask(w.asked()[0])
	w.tell(openedMsg{}) // it asks again, and what comes now is for that
	w.tell(old[0])
	if len(w.asked()) != 1 {
		t.Error("an answer to an earlier question was taken for that to the new one")
	}
}

func TestAViewerIsOfferedNoChanges(t *testing.T) {
	done := 0
	w, _ := planner(t, &done)
	w.tell(newsMsg{Access: api.Access{Role: api.Viewer}})
	w.hides("fail over")
	w.press(strings.Split(":worker", "")...)
	w.hides("worker failover", "worker drain")
	w.shows("worker list", "worker show ID")
	w.press("esc", "F")
	w.shows("this needs the role operator; yours is viewer")
}

// TestAStormOfSizes goes over an open dialog.
func TestAStormOfSizes(t *testing.T) {
	done := 0
	w, _ := planner(t, &done)
	w.press("F")
	w.answer()
	for i := range 300 {
		w.tell(tea.WindowSizeMsg{Width: i * 37 % 211, Height: i * 17 % 67})
		check(t, w.m)
	}
}

// TestAnOldPictureIsDim so that nobody takes it for how things are.
func TestAnOldPictureIsDim(t *testing.T) {
	done := 0
	w, s := planner(t, &done)
	green, _, _ := strings.Cut(draw.Good.In("● active"), "active") // with the spaces of its column behind it
	if !strings.Contains(w.m.View().Content, green) {
		t.Fatal("a new picture has no colours")
	}
	for range 3 {
		w.wait()
	}
	w.shows("STALE 3s", "● active")
	if strings.Contains(w.m.View().Content, green) {
		t.Error("a stale picture looks like a new one")
	}
	w.tell(newsMsg{Status: s, At: w.at}, newsMsg{Lost: "the node ended"})
	w.shows("LOST", "● active")
	if strings.Contains(w.m.View().Content, green) {
		t.Error("the last picture looks like a new one")
	}
}

// TestAPageIsNewAgainWhenTheNodeIs back, and not some time after that.
func TestAPageIsNewAgainWhenTheNodeIs(t *testing.T) {
	done := 0
	w, s := planner(t, &done)
	w.press("4")
	k := w.asked()[0]
	w.tell(newsMsg{Lost: "the node ended"}, answerMsg{layer: k.layer, of: w.m.calls.under[k], Answer: view.Answer{Name: k.name, Err: errors.New("no answer")}})
	w.shows("LOST")
	w.tell(newsMsg{Status: s, At: w.at})
	w.answer()
	w.hides("LOST", "no answer")
	w.shows("No users are registered.")
}

// TestEscLeadsBackStepByStep out of a filter, then out of the screen.
func TestEscLeadsBackStepByStep(t *testing.T) {
	done := 0
	w, _ := planner(t, &done)
	for _, page := range []string{"2", "6"} {
		w.press(page, "/", "p", "2", "enter")
		w.answer()
		w.shows("/p2", "esc clear filter")
		w.press("?")
		w.shows("clear filter")
		w.press("esc", "esc")
		w.answer()
		w.hides("/p2", "clear filter")
		w.press("esc")
		w.shows("q quits")
		for range 9 {
			w.wait()
		}
	}
}

// TestWhoClosesADialogTooSoonIsTold what becomes of the change.
func TestWhoClosesADialogTooSoonIsTold(t *testing.T) {
	done := 0
	w, _ := planner(t, &done)
	w.press("F")
	w.answer()
	w.press("right", "enter", "esc")
	w.shows("worker failover p1 is still in progress")
	w.answer()
	w.shows("worker failover p1: done, longest outage 3.2 ms")
	for range 9 {
		w.wait()
	}
	w.press("F")
	w.answer()
	w.press("esc")
	w.hides("still in progress")
}

// TestAPageWaitsForItsAnswer, however slow the node is: one that asks again each time
// would never show anything.
func TestAPageWaitsForItsAnswer(t *testing.T) {
	c := viewtest.Troubled()
	for _, x := range commands(&c) {
		ask := x.Ask
		if ask == nil {
			ask = x.With("p1")
		}
		if _, page := ask.(view.Plan); page || x.Role != "" {
			continue
		}
		w := newWindow(t, api.New("/nowhere/admin.sock"), &c.Status)
		w.m.do(w.m.top().id, ask)
		first := maps.Clone(w.m.calls.under)
		for range 20 {
			w.wait()
		}
		for k, of := range first {
			if w.m.calls.under[k] != of {
				t.Errorf("%s: the page gives up its question %q and asks again", x.Words, k.name)
			}
		}
	}
}

// TestAKeyIsAboutTheAlarmThatWasSeen, and about nothing where that is gone, or known to
// somebody by now.
func TestAKeyIsAboutTheAlarmThatWasSeen(t *testing.T) {
	for _, tt := range []struct {
		name   string
		before func(w *window, s api.Status)
		says   string
	}{
		{"it ends while the connection is lost", func(w *window, s api.Status) {
			s.Alarms = append(s.Alarms[:1:1], s.Alarms[2:]...)
			w.tell(newsMsg{Lost: "the node ended"}, newsMsg{Status: &s, At: w.at})
		}, "acknowledge: no alarm is selected"},
		{"it ends while its page is open", func(w *window, s api.Status) {
			w.press("enter")
			s.Alarms = append(s.Alarms[:1:1], s.Alarms[2:]...)
			w.tell(newsMsg{Status: &s, At: w.at})
			w.press("esc")
		}, "acknowledge: no alarm is selected"},
		{"a colleague is faster", func(w *window, s api.Status) {
			s.Alarms = slices.Clone(s.Alarms)
			s.Alarms[1].Known = "bob@n2"
			w.tell(newsMsg{Status: &s, At: w.at})
		}, "acknowledge: already acknowledged by bob@n2"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := viewtest.Troubled().Status
			w := newWindow(t, api.New("/nowhere/admin.sock"), &s)
			w.press("7", "j")
			tt.before(w, s)
			w.press("a")
			w.shows(tt.says)
			if w.m.calls.changing() {
				t.Error("something is changed")
			}
		})
	}
}

// TestWhatWasRefusedForTheConnectionIsOver with that.
func TestWhatWasRefusedForTheConnectionIsOver(t *testing.T) {
	done := 0
	w, s := planner(t, &done)
	w.tell(newsMsg{Lost: "the node ended"})
	w.press("F")
	w.shows("not connected")
	w.tell(newsMsg{Status: s, At: w.at})
	w.hides("not connected")

	w.press(strings.Split(":ban add 192.0.2.7", "")...) // also where it is said in a dialog
	w.press("enter", "enter", "enter", "enter")
	w.tell(newsMsg{Lost: "the node ended"})
	w.press("enter")
	w.answer()
	w.shows("not connected")
	w.tell(newsMsg{Status: s, At: w.at})
	w.hides("not connected")
	w.shows("All nodes drop everything from 192.0.2.7")
}

// TestACommandStaysTypedWhileNothingCanBeChanged.
func TestACommandStaysTypedWhileNothingCanBeChanged(t *testing.T) {
	done := 0
	w, s := planner(t, &done)
	w.tell(newsMsg{Lost: "the node ended"})
	w.press(strings.Split(":ban add 192.0.2.7", "")...)
	w.press("enter")
	w.shows(":ban add 192.0.2.7", "not connected, so nothing can be changed")
	w.tell(newsMsg{Status: s, At: w.at})
	w.press("enter")
	w.shows("All nodes drop everything from 192.0.2.7")
}

func TestTheFooterOfCallsNamesSMS(t *testing.T) {
	w, _ := planner(t, new(int))
	w.press("5")
	w.answer()
	w.shows("m SMS")
}
