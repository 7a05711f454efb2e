package deadend

import (
	"fmt"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
)

func TestTheLastKeyOfMenusThatLeadToEachOtherIsFollowed(t *testing.T) {
	f := with(t, office(t), route(mainNumber, "50"))
	f.Menus = map[string]api.MenuChoices{}
	var keys []api.MenuChoice
	for i := range 9 {
		keys = append(keys, api.MenuChoice{Key: fmt.Sprint(i), Target: fmt.Sprint(50 + i)})
	}
	for _, key := range keys {
		f = with(t, f, services(key.Target, state.UserServices{Attendant: true}))
		f.Menus[uri(key.Target)] = api.MenuChoices{Choices: keys}
	}
	f.Menus[uri("50")] = api.MenuChoices{Choices: append(keys, api.MenuChoice{Key: "9", Target: "29"})}
	if got := Check(f).Report().DeadEnds; len(got) != 1 || !strings.Contains(got[0].Text(), "after key 9") {
		t.Errorf("got %+v, want the key that leads to nobody", got)
	}
}
