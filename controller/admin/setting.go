package admin

import (
	"context"
	"net/http"
	"time"

	"bellwether/controller/api"
)

// TrialSource has the settings that are on trial.
type TrialSource interface {
	// EndTrial confirms a value, or takes it back at once. With until it is only about the
	// trial that ends then.
	EndTrial(ctx context.Context, name string, until time.Time, confirm bool) (api.Setting, error)
}

// ErrTrial refuses a setting on trial at a PN.
var ErrTrial = RingLacks("settings on trial", "set the value without a time to confirm it")

func (h *handler) settingRoutes() []Route {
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
	}}
}

func trialRoutes(src TrialSource) []Route {
	setting := required("name", "The name of the setting.", "ha.giveback")
	trial := instant("until", "Act only on the trial that ends at this time.")
	return []Route{{
		ID: "confirmSetting", Method: "POST", Path: api.PathConfirm, Role: api.Administrator,
		Summary: "Keep a value that is on trial", Params: []Param{setting, trial}, Response: api.Setting{},
		answer: named("name", func(r *http.Request, name string) (any, error) { return endTrial(src, r, name, true) }),
	}, {
		ID: "rollBackSetting", Method: "POST", Path: api.PathRollBack, Role: api.Administrator,
		Summary: "Revert a value that is on trial", Params: []Param{setting, trial}, Response: api.Setting{},
		answer: named("name", func(r *http.Request, name string) (any, error) { return endTrial(src, r, name, false) }),
	}}
}
