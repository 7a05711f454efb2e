package attendant

import (
	"maps"
	"slices"

	"bellwether/controller/api"
)

// Choices returns the transfers and deposits that a caller can reach, those within the hours first.
func (p *Plan) Choices() (all []api.MenuChoice) {
	var reached []*menu
	enter := func(m *menu) {
		if m != nil && !slices.Contains(reached, m) {
			reached = append(reached, m)
		}
	}
	add := func(key string, a action, closed bool) {
		switch a.verb {
		case submenu:
			enter(p.menus[a.target])
		case transfer, mailbox:
			all = append(all, api.MenuChoice{Key: key, Target: a.target, Mailbox: a.verb == mailbox, Closed: closed})
		}
	}
	follow := func(first *menu, closed bool) {
		i := len(reached)
		for enter(first); i < len(reached); i++ {
			m := reached[i]
			for _, key := range slices.Sorted(maps.Keys(m.keys)) {
				add(string(key), m.keys[key], closed)
			}
			add("", m.onTimeout, closed)
			if m.hasChoices() {
				add("", m.onInvalid, closed)
			}
		}
	}
	follow(p.menus[mainMenu], false)
	if p.hours.Restricted() {
		follow(p.afterHours(), true)
	}
	return slices.Compact(all)
}
