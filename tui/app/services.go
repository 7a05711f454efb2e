package app

import (
	"bellwether/controller/api"
	"bellwether/tui/people"
	"bellwether/tui/services"
	"bellwether/tui/view"
)

// serviceCommands are those of users' services, ring groups, rooms and opening hours.
func serviceCommands() []view.Command {
	page := view.Go{Page: services.NewGroups().Title()}
	all := []view.Command{
		{Words: "group list", Ask: page}, {Words: "room list", Ask: page}, {Words: "hours list", Ask: page},
		{Words: "user services", Takes: "USER", Find: provisioned, With: func(name string) view.Ask { return view.Open{Screen: people.NewUser(name, ladder)} }},
	}
	for _, x := range []struct{ part, key string }{{api.ExtensionGroup, "a"}, {api.ExtensionRoom, "A"}, {api.ExtensionHours, "O"}} {
		add, remove := pressed(page, x.key), func(number string) view.Ask { return services.Remove(x.part, number) }
		all = append(all,
			view.Command{Words: x.part + " set", Takes: "NUMBER", Role: api.Administrator, Ask: add(""), With: add},
			view.Command{Words: x.part + " remove", Takes: "NUMBER", Role: api.Administrator, Ask: page, With: remove, Find: services.Numbers(x.part)})
	}
	return append(all, view.Command{Words: "hours night", Takes: "NUMBER", Role: api.Operator, Ask: page, With: searched(page), Find: services.Numbers(api.ExtensionHours)})
}
