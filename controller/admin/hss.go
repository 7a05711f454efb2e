package admin

import (
	"context"
	"net/http"

	"bellwether/controller/api"
)

// HSSSource has the Diameter peers.
type HSSSource interface {
	// HSSPeers, ProbeHSS and ReplaceSIM are those of api.Client.
	HSSPeers(ctx context.Context) (api.HSSPeers, error)
	ProbeHSS(ctx context.Context, identity, impi string) (api.HSSProbe, error)
	ReplaceSIM(ctx context.Context, r api.HSSReplacement) (api.DialPlanResult, error)
}

var errHSS = RingLacks("outside HSS", seeModes)

func hssRoutes(src HSSSource) []Route {
	return []Route{{
		ID: "listHSSPeers", Method: "GET", Path: api.PathHSSPeers, Role: api.Viewer,
		Summary: "List the Diameter peers", Response: api.HSSPeers{},
		answer: func(r *http.Request) (any, error) { return src.HSSPeers(r.Context()) },
	}, {
		ID: "probeHSS", Method: "GET", Path: api.PathHSSProbe, Role: api.Viewer,
		Summary: "Ask the outside HSS about an identity", Response: api.HSSProbe{},
		Params: []Param{required("identity", "A public identity.", "sip:alice@example.org"), optional("impi", "The private identity.", "alice@example.org")},
		answer: named("identity", func(r *http.Request, identity string) (any, error) {
			return src.ProbeHSS(r.Context(), identity, r.URL.Query().Get("impi"))
		}),
	}, {
		ID: "replaceSIM", Method: "POST", Path: api.PathHSSReplace, Role: api.Administrator,
		Summary: "Give a user's new SIM what the old one had",
		Request: api.HSSReplacement{}, Example: `{"old":"001010000000001","new":"001010000000002"}`, Response: api.DialPlanResult{},
		answer: received(func(r *http.Request, sims api.HSSReplacement) (any, error) { return src.ReplaceSIM(r.Context(), sims) }),
	}}
}
