package admin

import (
	"net/http"

	"bellwether/controller/api"
)

// importRoutes answers as mergeSubscribers does.
func (h *handler) importRoutes(w http.ResponseWriter, r *http.Request) {
	out := lines{w: w} // a client that has gone needs no answer
	_, err := receivedUpTo(api.MaxRouteBytes, func(r *http.Request, in api.RouteImport) (any, error) {
		cutOff := h.src.Numbers().BeginChange(r.Context(), false)
		result, err := h.src.DialPlan().ImportRoutes(r.Context(), in, func(p api.RouteProgress) { _ = out.send(api.RouteImportLine{Progress: &p}) })
		if err == nil {
			result.Warnings = append(result.Warnings, cutOff().Warnings()...)
			_ = out.send(api.RouteImportLine{Result: &result})
		}
		return nil, err
	})(r)
	if err != nil && out.begun {
		_ = out.send(api.RouteImportLine{Failed: told(err)})
	} else if err != nil {
		fail(w, err)
	}
}
