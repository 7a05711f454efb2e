package overview

import (
	"testing"

	"bellwether/controller/api"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func TestPictureOfADayWithAPowerCut(t *testing.T) {
	c := viewtest.Troubled()
	c.Status.Alarms, c.Status.Incident, c.Status.Incidents = viewtest.Correlated(), &viewtest.Incidents()[0], 3
	day := api.Archive{Span: "day", Steps: make([]api.ArchiveStep, 288)}
	for i := range day.Steps {
		if i < 200 || i >= 240 {
			day.Steps[i] = api.ArchiveStep{Samples: 300, Calls: float64(i) / 20, Registrations: 30, SetupP99MS: 4}
		}
	}
	day.Steps[240].Failures, day.Steps[240].Interrupted = 9, true
	s, _ := viewtest.Fold(t, New(nil), &c, viewtest.Press("z"), viewtest.Press("z"), view.Answer{Name: archiveCall, Value: day})
	viewtest.Golden(t, "day", s, c)
}
