package configure

import (
	"bellwether/controller/api"
	"bellwether/media/mediaserver/attendant"
)

// deadEnds names the public numbers that the draft would newly lead nowhere.
func (t *trial) deadEnds() []string {
	if len(t.steps) == 0 {
		return nil
	}
	menus := map[string]api.MenuChoices{}
	for identity, at := range t.attendants {
		if !t.tried["attendant "+t.short(identity)] {
			continue
		}
		if plan, err := attendant.Parse([]byte(at.Menu)); err == nil { // its targets mean their new holders
			menus[identity] = api.MenuChoices{Choices: plan.Choices()}
		}
	}
	return t.plan.NewDeadEnds(t.ctx, menus).Warnings()
}
