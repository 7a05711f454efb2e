package app

import (
	tea "charm.land/bubbletea/v2"

	"bellwether/controller/api"
	"bellwether/tui/trunks"
	"bellwether/tui/view"
)

// dialPlanCommands are those of trunks, routes and callers.
func dialPlanCommands() []view.Command {
	page, routes, callers := view.Go{Page: "trunks"}, view.Open{Screen: trunks.NewRoutes()}, view.Open{Screen: trunks.NewCallers()}
	return []view.Command{
		{Words: "trunk list", Ask: page},
		{Words: "trunk show", Takes: "NAME", Ask: page, With: searched(page), Find: trunks.Names},
		{Words: "trunk add", Takes: "NAME", Role: api.Administrator, Ask: pressed(page, "a")(""), With: pressed(page, "a")},
		{Words: "trunk set", Takes: "NAME", Role: api.Administrator, Ask: page, With: searched(page), Find: trunks.Names},
		{Words: "trunk test", Takes: "NAME", Role: api.Operator, Ask: page, With: testTrunk, Find: trunks.Names},
		{Words: "trunk remove", Takes: "NAME", Role: api.Administrator, Ask: page, With: searched(page), Find: trunks.Names},
		{Words: "route list", Ask: routes},
		{Words: "route add", Takes: "MATCH", Role: api.Administrator, Ask: pressed(routes, "a")(""), With: pressed(routes, "a")},
		{Words: "route remove", Takes: "MATCH", Role: api.Administrator, Ask: routes, With: searched(routes)},
		{Words: "route explain", Takes: "NUMBER", Ask: trunks.Explain(""), With: trunks.Explain},
		{Words: "emergency list", Ask: view.Open{Screen: trunks.NewEmergencyNumbers()}},
		{Words: "emergency end-callback", Takes: "NUMBER", Role: api.Operator, Ask: page, With: trunks.EndCallback},
		{Words: "caller list", Takes: "USER", Ask: callers, With: searched(callers)},
		{Words: "caller set", Takes: "USER", Role: api.Administrator, Ask: trunks.SetCaller(""), With: trunks.SetCaller, Find: provisioned},
	}
}

func routeImportCommand() view.Command {
	open := pressed(view.Open{Screen: trunks.NewRoutes()}, "I")
	return view.Command{Words: "route import", Takes: "FILE", Role: api.Administrator, Ask: open(""), With: open}
}

func testTrunk(name string) view.Ask {
	return act(func(m *Model) tea.Cmd {
		return tea.Batch(m.do(m.top().id, view.Go{Page: "trunks"}), m.do(m.top().id, trunks.Test(name)))
	})
}
