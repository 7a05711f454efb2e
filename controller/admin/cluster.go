package admin

import (
	"fmt"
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
		ID: "getHistory", Method: "GET", Path: api.PathHistory, Role: api.Viewer,
		Summary:     "Get rates and loads, one sample a second",
		Description: fmt.Sprintf("A node keeps %d samples, in memory.", api.HistoryLength),
		Params:      []Param{instant("since", "Only later samples.")}, Response: api.History{},
		answer: func(r *http.Request) (any, error) {
			since, err := timed(r, "since")
			if err != nil {
				return nil, err
			}
			history, err := h.src.History(r.Context(), since)
			history.Samples = notNil(history.Samples)
			return history, err
		},
	}, {
		ID: "getArchive", Method: "GET", Path: api.PathArchive, Role: api.Viewer,
		Summary: "Get the rates of the last hour, day or week",
		Params:  []Param{oneOf("span", "How far to look back.", true, api.ArchiveSpans...)}, Response: api.Archive{},
		answer: h.archive,
	}, {
		ID: "listIncidents", Method: "GET", Path: api.PathIncidents, Role: api.Viewer,
		Summary: "List the incidents, the newest first", Response: []api.Incident{},
		answer: func(r *http.Request) (any, error) { return listed(h.src.Incidents(r.Context())) },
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
		ID: "listWorkers", Method: "GET", Path: api.PathWorkers, Role: api.Viewer,
		Summary: "List the workers", Response: []api.Worker{},
		answer: func(r *http.Request) (any, error) { return listed(h.src.Workers(r.Context())) },
	}, {
		ID: "getWorker", Method: "GET", Path: api.PathWorker, Role: api.Viewer,
		Summary: "Get a worker", Params: []Param{required("id", "The id of the worker.", "p1")}, Response: api.Worker{},
		answer: named("id", func(r *http.Request, id string) (any, error) { return h.src.Worker(r.Context(), id) }),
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
	}, {
		ID: "getAudit", Method: "GET", Path: api.PathAudit, Role: api.Viewer,
		Summary: "Get the audit log, the oldest entry first",
		Params:  []Param{instant("since", "Only entries from this time on.")}, Response: api.AuditLog{},
		answer: func(r *http.Request) (any, error) {
			since, err := timed(r, "since")
			if err != nil {
				return nil, err
			}
			log, err := h.src.Audit(r.Context(), since)
			log.Entries = notNil(log.Entries)
			return log, err
		},
	}}
}
