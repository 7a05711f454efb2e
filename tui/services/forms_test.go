package services

import (
	"testing"

	"bellwether/controller/api"
	"bellwether/tui/view"
	"bellwether/tui/viewtest"
)

func TestTheFormOfAGroupNamesNoNewHolder(t *testing.T) {
	members := []api.CallTarget{{To: "21"}, {To: "22", Problem: api.NewHolder}, {To: "23"}}
	s := viewtest.Session{T: t, Context: viewtest.Small(), Screen: groupForm(api.Extension{Number: "60", Group: &api.RingGroup{Members: members, Strategy: api.RingAll}}).(view.Open).Screen}
	s.Shows("21, 23", "22 has a new holder")
}
