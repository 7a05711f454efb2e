package admin

import (
	"net/http"

	"bellwether/controller/api"
)

func (h *handler) planRoutes() []Route {
	const failover = `{"kind":"worker failover","target":"p1"}`
	return []Route{{
		ID: "makePlan", Method: "POST", Path: api.PathPlan, Role: api.Viewer, // it does nothing
		Summary:     "Compute what a failover, drain or other change would do",
		Description: "Nothing is changed.", Request: api.PlanRequest{}, Example: failover, Response: api.Plan{},
		answer: received(func(r *http.Request, q api.PlanRequest) (any, error) { return h.src.Plan(r.Context(), q) }),
	}, {
		ID: "runPlan", Method: "POST", Path: api.PathRunPlan, Role: api.Operator, // at least, see planNeeds
		Summary: "Run a plan",
		Description: "Send the request and the basis of a plan. A stale basis is a conflict. The plan continues if the client disconnects. " +
			"The last line has result or failed. Adding or removing a worker, removing a node or controller, a takeover and serve-alone need the role administrator.",
		Request: api.PlanRun{}, Example: `{"request":` + failover + `,"basis":{}}`, Response: Lines{api.PlanLine{}},
		stream: h.runPlan,
	}}
}
