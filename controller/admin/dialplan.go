package admin

import (
	"net/http"

	"bellwether/controller/api"
)

func (h *handler) dialPlanRoutes() []Route {
	return []Route{{
		ID: "listTrunks", Method: "GET", Path: api.PathTrunks, Role: api.Viewer,
		Summary: "List the trunks with their state", Response: []api.Trunk{},
		answer: func(r *http.Request) (any, error) { return listed(h.src.DialPlan().Trunks(r.Context())) },
	}, {
		ID: "getTrunk", Method: "GET", Path: api.PathTrunk, Role: api.Viewer,
		Summary: "Get a trunk", Params: []Param{required("name", "The name of a trunk.", "acme")}, Response: api.Trunk{},
		answer: named("name", func(r *http.Request, name string) (any, error) {
			return h.src.DialPlan().Trunk(r.Context(), name)
		}),
	}, {
		ID: "testTrunk", Method: "POST", Path: api.PathTrunkTest, Role: api.Operator,
		Summary: "Resolve, probe and register a trunk now", Params: []Param{required("name", "The name of a trunk.", "acme")}, Response: api.Trunk{},
		answer: named("name", func(r *http.Request, name string) (any, error) {
			return h.src.DialPlan().TestTrunk(r.Context(), name)
		}),
	}, {
		ID: "putTrunk", Method: "PUT", Path: api.PathTrunk, Role: api.Administrator,
		Summary: "Add or replace a trunk",
		Request: api.TrunkChange{}, Example: `{"settings":{"name":"pbx","server":"192.0.2.7","probe_seconds":30}}`, Response: api.DialPlanResult{},
		answer: received(func(r *http.Request, c api.TrunkChange) (any, error) {
			return h.src.DialPlan().PutTrunk(r.Context(), c)
		}),
	}, {
		ID: "removeTrunk", Method: "DELETE", Path: api.PathTrunk, Role: api.Administrator,
		Summary: "Remove a trunk",
		Request: api.TrunkRemoval{}, Example: `{"name":"acme","force":true}`, Response: api.DialPlanResult{},
		answer: received(func(r *http.Request, removal api.TrunkRemoval) (any, error) {
			return h.src.DialPlan().RemoveTrunk(r.Context(), removal)
		}),
	}, {
		ID: "listRoutes", Method: "GET", Path: api.PathRoutes, Role: api.Viewer,
		Summary: "List the routes",
		Params:  []Param{optional("match", "A text in the match, source or target.", "+49"), pageAfter, pageLimit}, Response: api.RoutePage{},
		answer: paged(func(r *http.Request, after string, limit int) (any, error) {
			return h.src.DialPlan().Routes(r.Context(), r.URL.Query().Get("match"), after, limit)
		}),
	}, {
		ID: "putRoutes", Method: "PUT", Path: api.PathRoutes, Role: api.Administrator,
		Summary: "Add or replace routes",
		Request: api.RouteChange{}, Example: `{"routes":[{"match":"+44","trunk":"acme"}]}`, Response: api.DialPlanResult{},
		answer: receivedUpTo(api.MaxRouteBytes, func(r *http.Request, c api.RouteChange) (any, error) {
			return h.src.DialPlan().PutRoutes(r.Context(), c)
		}),
	}, {
		ID: "importRoutes", Method: "POST", Path: api.PathRouteImport, Role: api.Administrator,
		Summary:     "Add or replace many routes, with progress",
		Description: "A dry run lists the changes. The last line of the response has result or failed.",
		Request:     api.RouteImport{}, Example: `{"routes":[{"match":"+33","trunk":"acme"}],"dry_run":true}`, Response: Lines{api.RouteImportLine{}},
		stream: h.importRoutes,
	}, {
		ID: "removeRoutes", Method: "DELETE", Path: api.PathRoutes, Role: api.Administrator,
		Summary: "Remove routes",
		Request: api.RouteRemoval{}, Example: `{"route":{"match":"+49"}}`, Response: api.DialPlanResult{},
		answer: received(func(r *http.Request, removal api.RouteRemoval) (any, error) {
			return h.src.DialPlan().RemoveRoutes(r.Context(), removal)
		}),
	}, {
		ID: "explainRoute", Method: "POST", Path: api.PathExplain, Role: api.Viewer,
		Summary: "Evaluate the dial plan for a call",
		Request: api.RouteQuery{}, Example: `{"number":"030 1234567","from":"alice"}`, Response: api.Explanation{},
		answer: received(func(r *http.Request, q api.RouteQuery) (any, error) {
			return h.src.DialPlan().Explain(r.Context(), q)
		}),
	}, {
		ID: "listEmergencyNumbers", Method: "GET", Path: api.PathEmergencyNumbers, Role: api.Viewer,
		Summary: "List the emergency numbers and help lines", Response: []api.EmergencyNumber{},
		answer: func(r *http.Request) (any, error) { return listed(h.src.DialPlan().ListEmergencyNumbers(r.Context())) },
	}, {
		ID: "endCallback", Method: "DELETE", Path: api.PathCallbacks, Role: api.Operator,
		Summary: "Return a number to its routes after an emergency call",
		Request: api.CallbackEnd{}, Example: `{"number":"+4930555010"}`, Response: api.DialPlanResult{},
		answer: received(func(r *http.Request, end api.CallbackEnd) (any, error) {
			return h.src.DialPlan().EndCallback(r.Context(), end)
		}),
	}, {
		ID: "listCallers", Method: "GET", Path: api.PathCallers, Role: api.Viewer,
		Summary: "List classes and caller ids",
		Params:  []Param{optional("user", "One user. Absent: all with their own settings.", "alice")}, Response: []api.Caller{},
		answer: func(r *http.Request) (any, error) {
			return listed(h.src.DialPlan().Callers(r.Context(), r.URL.Query().Get("user")))
		},
	}, {
		ID: "setCaller", Method: "PUT", Path: api.PathCallers, Role: api.Administrator,
		Summary: "Set a user's class or caller id",
		Request: api.CallerChange{}, Example: `{"user":"alice","class":"international"}`, Response: api.DialPlanResult{},
		answer: received(func(r *http.Request, c api.CallerChange) (any, error) {
			return h.src.DialPlan().SetCaller(r.Context(), c)
		}),
	}}
}
