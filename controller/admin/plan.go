package admin

import (
	"context"
	"net/http"

	"bellwether/controller/api"
)

// PlanSource makes and runs plans.
type PlanSource interface {
	// Plan computes what a change would do, and does nothing.
	Plan(ctx context.Context, r api.PlanRequest) (api.Plan, error)
	// RunPlan carries a plan out, whether ctx ends or not; one whose basis has
	// changed is a Conflict. It calls tell as steps begin and end, one at a time,
	// and not after it has returned.
	RunPlan(ctx context.Context, r api.PlanRun, tell func(api.PlanProgress)) (api.PlanResult, error)
}

func planRoutes(src PlanSource) []Route {
	const failover = `{"kind":"worker failover","target":"p1"}`
	return []Route{{
		ID: "makePlan", Method: "POST", Path: api.PathPlan, Role: api.Viewer, // it does nothing
		Summary:     "Compute what a failover, drain or other change would do",
		Description: "Nothing is changed.", Request: api.PlanRequest{}, Example: failover, Response: api.Plan{},
		answer: received(func(r *http.Request, q api.PlanRequest) (any, error) { return src.Plan(r.Context(), q) }),
	}, {
		ID: "runPlan", Method: "POST", Path: api.PathRunPlan, Role: api.Operator, // at least, see planNeeds
		Summary: "Run a plan",
		Description: "Send the request and the basis of a plan. A stale basis is a conflict. The plan continues if the client disconnects. " +
			"The last line has result or failed. Adding or removing a worker, removing a node or controller, a takeover, serve-alone and recover need the role administrator. " +
			"A recover plan is refused unless off has each node of its recovery.off, and while one of them answers.",
		Request: api.PlanRun{}, Example: `{"request":` + failover + `,"basis":{}}`, Response: Lines{api.PlanLine{}},
		stream: func(w http.ResponseWriter, r *http.Request) { runPlan(src, w, r) },
	}}
}
