package journal

import (
	"testing"

	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func TestPicturesOfIncidentsAndCauses(t *testing.T) {
	c := viewtest.Small()
	s, _ := viewtest.Fold(t, NewIncidents(), &c, view.Opened{}, view.Answer{Value: viewtest.Incidents()})
	viewtest.Golden(t, "incidents", s, c)
	viewtest.Golden(t, "incident", incidentPage{viewtest.Incidents()[2]}, c)
	c.Status.Alarms = viewtest.Correlated()
	viewtest.Golden(t, "causes", NewAlarms(), c)
}
