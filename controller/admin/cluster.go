package admin

import (
	"net/http"

	"bellwether/controller/api"
)

func (h *handler) clusterRoutes() []Route {
	alarm := required("key", "The key of the alarm.", "out_of_sync:p1")
	return []Route{{
		ID: "getStatus", Method: "GET", Path: api.PathStatus, Role: api.Viewer,
		Summary: "Get the state of the cluster as this node sees it", Response: api.Status{},
		answer: func(r *http.Request) (any, error) { return h.src.Status(r.Context()) },
	}, {
		ID: "watch", Method: "GET", Path: api.PathWatch, Role: api.Viewer,
		Summary:     "Stream changes",
		Description: "The first event has the type status. The stream lasts until either side closes it. A slow reader gets changes merged.",
		Response:    Lines{api.Event{}},
		stream:      h.watch,
	}, {
		ID: "listNodes", Method: "GET", Path: api.PathNodes, Role: api.Viewer,
		Summary: "List the nodes", Response: []api.Node{},
		answer: func(r *http.Request) (any, error) { return listed(h.src.Nodes(r.Context())) },
	}, {
		ID: "acknowledgeAlarm", Method: "PUT", Path: api.PathAlarm, Role: api.Operator,
		Summary: "Acknowledge an alarm", Params: []Param{alarm}, Response: struct{}{},
		answer: named("key", func(r *http.Request, key string) (any, error) {
			return struct{}{}, h.src.Acknowledge(r.Context(), key, true)
		}),
	}, {
		ID: "unacknowledgeAlarm", Method: "DELETE", Path: api.PathAlarm, Role: api.Operator,
		Summary: "Withdraw the acknowledgement of an alarm", Params: []Param{alarm}, Response: struct{}{},
		answer: named("key", func(r *http.Request, key string) (any, error) {
			return struct{}{}, h.src.Acknowledge(r.Context(), key, false)
		}),
	}}
}
