package admin

import (
	"net/http"

	"bellwether/controller/api"
)

func (h *handler) ringRoutes() []Route {
	aboutPN := func(op string) func(*http.Request) (any, error) {
		return named("pn", func(r *http.Request, pn string) (any, error) {
			force, err := boolean(r, "force")
			if err != nil {
				return nil, err
			}
			return h.src.AskRing(r.Context(), api.RingQuery{Op: op, PN: pn, Force: force})
		})
	}
	pn := required("pn", "The PN's name, its IP address if no other PN has that, or the address of its ring port.", "192.0.2.1:7500")
	return []Route{{
		ID: "getRing", Method: "GET", Path: api.PathRing, Role: api.Viewer,
		Summary: "Get the PNs of the P2P-SIP ring beside the cluster", Response: api.Ring{},
		answer: func(r *http.Request) (any, error) { return h.src.AskRing(r.Context(), api.RingQuery{Op: api.RingOp}) },
	}, {
		ID: "listVirtualNodes", Method: "GET", Path: api.PathVirtualNodes, Role: api.Viewer,
		Summary: "List the virtual nodes of a PN with their finger tables", Params: []Param{pn}, Response: Nullable{[]api.VirtualNode{}},
		answer: aboutPN(api.VirtualNodesOp),
	}, {
		ID: "lookUpRingUser", Method: "GET", Path: api.PathRingUser, Role: api.Viewer,
		Summary: "Look a user up in the ring", Params: []Param{userParam}, Response: api.RingUser{},
		answer: named("user", func(r *http.Request, user string) (any, error) {
			return h.src.AskRing(r.Context(), api.RingQuery{Op: api.LookupOp, User: user})
		}),
	}, {
		ID: "leaveRing", Method: "POST", Path: api.PathRingLeave, Role: api.Administrator,
		Summary: "Make a PN hand its users over and stop",
		Params:  []Param{pn, flagged("force", "Leave even if this is the last super node.")}, Response: Nullable{struct{}{}},
		answer: aboutPN(api.LeaveOp),
	}, {
		ID: "promotePN", Method: "POST", Path: api.PathRingPromote, Role: api.Administrator,
		Summary: "Make an ordinary node a super node", Params: []Param{pn}, Response: Nullable{struct{}{}},
		answer: aboutPN(api.PromoteOp),
	}, {
		ID: "setPN", Method: "POST", Path: api.PathRingPN, Role: api.Administrator,
		Summary: "Change the name or the site of a PN", Params: []Param{pn}, Request: api.PNSettings{}, Response: Nullable{struct{}{}},
		answer: named("pn", func(r *http.Request, pn string) (any, error) {
			return received(func(r *http.Request, s api.PNSettings) (any, error) {
				return h.src.AskRing(r.Context(), api.RingQuery{Op: api.SetPNOp, PN: pn, Settings: s})
			})(r)
		}),
	}}
}
