package admin

import (
	"context"
	"net/http"

	"bellwether/controller/api"
)

// WorkerSource has the workers.
type WorkerSource interface {
	Workers(ctx context.Context) ([]api.Worker, error)
	Worker(ctx context.Context, id string) (api.Worker, error)
}

var errWorkers = RingLacks("workers, controllers or failovers", "its PNs are in 'bellwether pn list'")

func workerRoutes(src WorkerSource) []Route {
	return []Route{{
		ID: "listWorkers", Method: "GET", Path: api.PathWorkers, Role: api.Viewer,
		Summary: "List the workers", Response: []api.Worker{},
		answer: func(r *http.Request) (any, error) { return listed(src.Workers(r.Context())) },
	}, {
		ID: "getWorker", Method: "GET", Path: api.PathWorker, Role: api.Viewer,
		Summary: "Get a worker", Params: []Param{required("id", "The id of the worker.", "p1")}, Response: api.Worker{},
		answer: named("id", func(r *http.Request, id string) (any, error) { return src.Worker(r.Context(), id) }),
	}}
}
