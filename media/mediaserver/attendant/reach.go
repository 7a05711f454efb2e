package attendant

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// afterHours returns the menu closed, in any letter case; nil if there is none.
func (p *Plan) afterHours() *menu {
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(p.menus))) { // lower case first
		if strings.EqualFold(name, closedMenu) {
			return p.menus[name]
		}
	}
	return nil
}

// Warnings has a line for each menu that no call reaches.
func (p *Plan) Warnings() (warnings []string) {
	reached := []*menu{p.menus[mainMenu]}
	if closed := p.afterHours(); closed != nil && p.hours.Restricted() {
		reached = append(reached, closed)
	}
	for i := 0; i < len(reached); i++ {
		m := reached[i]
		for _, a := range slices.AppendSeq([]action{m.onTimeout, m.onInvalid}, maps.Values(m.keys)) {
			if a.verb == submenu && !slices.Contains(reached, p.menus[a.target]) {
				reached = append(reached, p.menus[a.target])
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.menus)) {
		if slices.Contains(reached, p.menus[name]) {
			continue
		}
		advice := "give it a key, or name it closed to use it after hours"
		if p.menus[name] == p.afterHours() {
			advice = "add hours or closed_days"
		}
		warnings = append(warnings, fmt.Sprintf("nothing leads to the menu %s; %s", quote(name), advice))
	}
	return warnings
}
