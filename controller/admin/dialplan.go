package admin

import (
	"net/http"

	"bellwether/controller/api"
)

// routeDialPlan adds the routes of trunks and the dial plan.
func (h *handler) routeDialPlan() {
	h.get(api.PathTrunks, func(r *http.Request) (any, error) { return listed(h.src.DialPlan().Trunks(r.Context())) })
	h.get(api.PathTrunk, named("name", func(r *http.Request, name string) (any, error) {
		return h.src.DialPlan().Trunk(r.Context(), name)
	}))
	h.answer("PUT "+api.PathTrunk, received(func(r *http.Request, c api.TrunkChange) (any, error) {
		return h.src.DialPlan().PutTrunk(r.Context(), c)
	}))
	h.answer("DELETE "+api.PathTrunk, received(func(r *http.Request, removal api.TrunkRemoval) (any, error) {
		return h.src.DialPlan().RemoveTrunk(r.Context(), removal)
	}))
	h.answer("POST "+api.PathTrunkTest, named("name", func(r *http.Request, name string) (any, error) {
		return h.src.DialPlan().TestTrunk(r.Context(), name)
	}))
	h.get(api.PathRoutes, paged(func(r *http.Request, after string, limit int) (any, error) {
		return h.src.DialPlan().Routes(r.Context(), r.URL.Query().Get("match"), after, limit)
	}))
	h.answer("PUT "+api.PathRoutes, receivedUpTo(api.MaxRouteBytes, func(r *http.Request, c api.RouteChange) (any, error) {
		return h.src.DialPlan().PutRoutes(r.Context(), c)
	}))
	h.mux.HandleFunc("POST "+api.PathRouteImport, h.importRoutes)
	h.answer("DELETE "+api.PathRoutes, received(func(r *http.Request, removal api.RouteRemoval) (any, error) {
		return h.src.DialPlan().RemoveRoutes(r.Context(), removal)
	}))
	h.answer("POST "+api.PathExplain, received(func(r *http.Request, q api.RouteQuery) (any, error) {
		return h.src.DialPlan().Explain(r.Context(), q)
	}))
	h.get(api.PathCallers, func(r *http.Request) (any, error) {
		return listed(h.src.DialPlan().Callers(r.Context(), r.URL.Query().Get("user")))
	})
	h.answer("PUT "+api.PathCallers, received(func(r *http.Request, c api.CallerChange) (any, error) {
		return h.src.DialPlan().SetCaller(r.Context(), c)
	}))
}
