package admin

import (
	"context"
	"net/http"

	"bellwether/controller/api"
)

// CallSource has the registered users and their calls.
type CallSource interface {
	// Users returns a page of those who are registered; q.Limit is 1 to api.MaxPage,
	// here and below, and of q.After and q.Before at most one is set.
	Users(ctx context.Context, q api.UserQuery) (api.UserPage, error)
	// User returns who is registered under a public identity.
	User(ctx context.Context, identity string) (api.User, error)
	// Deregister is that of api.Client.
	Deregister(ctx context.Context, identity string, reregister bool) (api.Deregistration, error)
	// Calls returns a page of the calls in progress.
	Calls(ctx context.Context, q api.CallQuery) (api.CallList, error)
	// HangUp is that of api.Client. The request is valid.
	HangUp(ctx context.Context, h api.HangUp) (api.HangUpResult, error)
	// CallRecords returns calls that have ended, at most q.Limit (1 to
	// api.MaxPage), the newest first. q.After is what the page before named, or "".
	CallRecords(ctx context.Context, q api.CallRecordQuery) (api.CallRecordPage, error)
	// Failures returns failed or refused requests, at most q.Limit (1 to api.MaxPage).
	Failures(ctx context.Context, q api.FailureQuery) (api.FailurePage, error)
	// Trace returns the messages of a call or a user, of which q names one, at most
	// q.Limit (1 to api.MaxTrace).
	Trace(ctx context.Context, q api.TraceQuery) (api.Trace, error)
}

func (h *handler) callRoutes() []Route {
	worker := optional("worker", "Only entries of this P-CSCF or S-CSCF.", "p1")
	return []Route{{
		ID: "listUsers", Method: "GET", Path: api.PathUsers, Role: api.Viewer,
		Summary: "List the registered users", Description: shortPage,
		Params: []Param{matchParam, worker, sortBy(api.UserColumns), pageAfter, pageBefore, pageLimit}, Response: api.UserPage{},
		answer: paged(func(r *http.Request, after string, limit int) (any, error) {
			q, err := api.ParseUserQuery(r.URL.Query())
			if err != nil {
				return nil, err
			}
			q.After, q.Limit = after, limit
			page, err := h.src.Users(r.Context(), q)
			page.Users = notNil(page.Users)
			return page, err
		}),
	}, {
		ID: "deregisterUser", Method: "POST", Path: api.PathDeregister, Role: api.Operator,
		Summary: "End all registrations of a subscriber",
		Params:  []Param{required("identity", "A public or private identity.", "sip:alice@example.org"), flagged("reregister", "Ask the phones to register again.")}, Response: api.Deregistration{},
		answer: named("identity", func(r *http.Request, identity string) (any, error) {
			reregister, err := boolean(r, "reregister")
			if err != nil {
				return nil, err
			}
			return h.src.Deregister(r.Context(), identity, reregister)
		}),
	}, {
		ID: "hangUp", Method: "POST", Path: api.PathHangUp, Role: api.Operator,
		Summary: "End a call, or the calls of a user or a trunk",
		Request: api.HangUp{}, Example: `{"user":"alice"}`, Response: api.HangUpResult{},
		answer: received(func(r *http.Request, order api.HangUp) (any, error) {
			if err := order.Validate(); err != nil {
				return nil, err
			}
			return h.src.HangUp(r.Context(), order)
		}),
	}, {
		ID: "getUser", Method: "GET", Path: api.PathUser, Role: api.Viewer,
		Summary: "Get a registered user with its contacts",
		Params:  []Param{required("identity", "A public identity.", "sip:alice@example.org")}, Response: api.User{},
		answer: named("identity", func(r *http.Request, id string) (any, error) { return h.src.User(r.Context(), id) }),
	}, {
		ID: "listCalls", Method: "GET", Path: api.PathCalls, Role: api.Viewer,
		Summary: "List the calls in progress", Description: shortPage,
		Params: []Param{
			optional("match", "Only calls with this text in the Call-ID or an identity, in any case.", "alice"),
			oneOf("state", "Only calls in this state.", false, "trying", "ringing", "confirmed"), worker, sortBy(api.CallColumns), pageAfter, pageLimit,
		}, Response: api.CallList{},
		answer: paged(func(r *http.Request, after string, limit int) (any, error) {
			q, err := api.ParseCallQuery(r.URL.Query())
			if err != nil {
				return nil, err
			}
			q.After, q.Limit = after, limit
			list, err := h.src.Calls(r.Context(), q)
			list.Calls = notNil(list.Calls)
			return list, err
		}),
	}, {
		ID: "listCallRecords", Method: "GET", Path: api.PathCallRecords, Role: api.Viewer,
		Summary: "List the records of ended calls, the newest first", Description: shortPage,
		Params: []Param{
			instant("since", "Only calls that ended from this time on."), instant("until", "Only calls that ended before this time."),
			optional("user", "The identity of either party, or its user part.", "alice"), optional("call", "A Call-ID.", "a84b4c76"), pageAfter, pageLimit,
			optional("trunk", "Only calls from or to this trunk.", "acme"), flagged("missed", "Only calls that no person answered."),
			flagged("by_call", "Return calls with their legs in place of records."),
		}, Response: api.CallRecordPage{},
		answer: paged(func(r *http.Request, after string, limit int) (any, error) {
			q, err := api.ParseCallRecordQuery(r.URL.Query())
			if err != nil {
				return nil, err
			}
			q.After, q.Limit = after, limit
			if q.Missed, err = boolean(r, "missed"); err != nil {
				return nil, err
			}
			if q.ByCall, err = boolean(r, "by_call"); err != nil {
				return nil, err
			}
			page, err := h.src.CallRecords(r.Context(), q)
			page.Records = notNil(page.Records)
			return page, err
		}),
	}, {
		ID: "listFailures", Method: "GET", Path: api.PathFailures, Role: api.Viewer,
		Summary: "List the requests that were answered 408 or 5xx, the newest first",
		Params: []Param{
			flagged("refused", "List 380, 4xx and 6xx instead, except 401, 408, 487 and 407 but to a BYE."),
			optional("match", "Only requests with this text in From, To, Call-ID, method or status.", "alice"), pageAfter, pageLimit,
		}, Response: api.FailurePage{},
		answer: paged(h.failures),
	}, {
		ID: "getTrace", Method: "GET", Path: api.PathTrace, Role: api.Operator, // it shows what people write to each other
		Summary:     "Get the SIP messages of a call or a user",
		Description: "Give either call or user. Credentials in the messages are masked.",
		Params: []Param{
			optional("call", "A Call-ID.", "a84b4c76"), {Name: "user", Description: "An identity.", Schema: object{"type": "string"}},
			limit(api.TraceDefault, api.MaxTrace),
		}, Response: api.Trace{},
		answer: h.trace,
	}}
}
