package admin

import (
	"net/http"

	"bellwether/controller/api"
)

// MissedSource has the missed web calls.
type MissedSource interface {
	// Missed returns the missed web calls.
	Missed() api.MissedCallSource
}

// missedRoutes need an operator also for reading: like a trace, they show what people write.
func missedRoutes(src MissedSource) []Route {
	return []Route{{
		ID: "listMissedCalls", Method: "GET", Path: api.PathMissedCalls, Role: api.Operator,
		Summary: "List the missed web calls and messages, the newest first",
		Params: []Param{
			flagged("all", "Also those that are done."), optional("group", "Only those of this agent group.", "sales"), pageAfter, pageLimit,
		}, Response: api.MissedCallPage{},
		answer: paged(func(r *http.Request, after string, limit int) (any, error) {
			all, err := boolean(r, "all")
			if err != nil {
				return nil, err
			}
			return src.Missed().MissedCalls(r.Context(), api.MissedCallQuery{All: all, Group: r.URL.Query().Get("group"), After: after, Limit: limit})
		}),
	}, {
		ID: "getMissedCall", Method: "GET", Path: api.PathMissedCall, Role: api.Operator,
		Summary: "Get a missed web call with its message",
		Params:  []Param{required("id", "At least the first 6 characters of the id of the call or its message.", "5f0c2a91")}, Response: api.MissedCall{},
		answer: named("id", func(r *http.Request, id string) (any, error) { return src.Missed().MissedCall(r.Context(), id) }),
	}, {
		ID: "markMissedCalls", Method: "POST", Path: api.PathMissedDone, Role: api.Operator,
		Summary:     "Mark missed web calls as done, or as open again",
		Description: "Marks all or none. The id that a call had before its visitor left a message is answered with conflict.",
		Request:     api.MissedCallMark{}, Example: `{"ids":["5f0c2a91"]}`, Response: []api.MissedCall{},
		answer: received(func(r *http.Request, mark api.MissedCallMark) (any, error) {
			return listed(src.Missed().MarkMissedCalls(r.Context(), mark))
		}),
	}}
}
