package viewtest

import (
	"slices"

	"bellwether/controller/api"
	"bellwether/tui/view"
)

// Changing is a cluster of 32 nodes with five voters. n6 and n7 are leaving, n7 is also
// down, and n8 is joining and has not started.
func Changing() view.Context {
	c := cluster(32)
	s := &c.Status
	s.DesiredVoters = 5
	for i := range s.Nodes {
		s.Nodes[i].Controller = true
	}
	s.Nodes[5].Leaving = true
	s.Nodes[6].Leaving, s.Nodes[6].Connected, s.Nodes[6].Holder = true, false, "n9"
	s.Nodes[7] = api.Node{Name: "n8", Address: s.Nodes[7].Address, Controller: true, Joining: true}
	s.Workers = slices.DeleteFunc(s.Workers, func(w api.Worker) bool { return w.Node == "n8" })
	for i := range s.Workers {
		switch w := &s.Workers[i]; w.Node {
		case "n5":
			w.Standby = w.ID[:1] + "9"
		case "n6", "n7":
			w.Mode, w.Serving, w.Standby = "drained", w.ID[:1]+"9", w.ID[:1]+"1"
		}
	}
	return c
}
