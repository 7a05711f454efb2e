package admin

import (
	"net/http"

	"bellwether/controller/api"
)

// routeRing adds the routes of the ring beside the cluster.
func (h *handler) routeRing() {
	aboutPN := func(op string) func(*http.Request) (any, error) {
		return named("pn", func(r *http.Request, pn string) (any, error) {
			force, err := boolean(r, "force")
			if err != nil {
				return nil, err
			}
			return h.src.AskRing(r.Context(), api.RingQuery{Op: op, PN: pn, Force: force})
		})
	}
	h.get(api.PathRing, func(r *http.Request) (any, error) { return h.src.AskRing(r.Context(), api.RingQuery{Op: api.RingOp}) })
	h.get(api.PathRingUser, named("user", func(r *http.Request, user string) (any, error) {
		return h.src.AskRing(r.Context(), api.RingQuery{Op: api.LookupOp, User: user})
	}))
	h.get(api.PathVirtualNodes, aboutPN(api.VirtualNodesOp))
	h.answer("POST "+api.PathRingLeave, aboutPN(api.LeaveOp))
	h.answer("POST "+api.PathRingPromote, aboutPN(api.PromoteOp))
}
