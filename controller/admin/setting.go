package admin

import (
	"net/http"

	"bellwether/controller/api"
)

func (h *handler) settingRoutes() []Route {
	setting := required("name", "The name of the setting.", "ha.giveback")
	trial := instant("until", "Act only on the trial that ends at this time.")
	return []Route{{
		ID: "listSettings", Method: "GET", Path: api.PathSettings, Role: api.Viewer,
		Summary: "List the cluster-wide settings", Response: []api.Setting{},
		answer: func(r *http.Request) (any, error) { return listed(h.src.Settings(r.Context())) },
	}, {
		ID: "putSetting", Method: "PUT", Path: api.PathSettings, Role: api.Administrator,
		Summary:     "Change a setting",
		Description: "Only name, value, was and confirm_within are read. An empty value restores the default.",
		Request:     api.Setting{}, Example: `{"name":"ha.giveback","value":"manual","confirm_within":60}`, Response: api.Setting{},
		answer: received(h.set),
	}, {
		ID: "confirmSetting", Method: "POST", Path: api.PathConfirm, Role: api.Administrator,
		Summary: "Keep a value that is on trial", Params: []Param{setting, trial}, Response: api.Setting{},
		answer: named("name", func(r *http.Request, name string) (any, error) { return h.endTrial(r, name, true) }),
	}, {
		ID: "rollBackSetting", Method: "POST", Path: api.PathRollBack, Role: api.Administrator,
		Summary: "Revert a value that is on trial", Params: []Param{setting, trial}, Response: api.Setting{},
		answer: named("name", func(r *http.Request, name string) (any, error) { return h.endTrial(r, name, false) }),
	}}
}
