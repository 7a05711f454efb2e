package admin

import (
	"context"
	"fmt"
	"iter"
	"net/http"

	"bellwether/controller/api"
)

// SubscriberSource has the subscribers. A q.Limit is as in CallSource.
type SubscriberSource interface {
	// Subscribers returns a page of the subscribers.
	Subscribers(ctx context.Context, q api.SubscriberQuery) (api.SubscriberPage, error)
	// Subscriber finds by IMPI or by public identity.
	Subscriber(ctx context.Context, name string) (api.Subscriber, error)
	// AddSubscriber stores s; without replace, one of the same IMPI is a Conflict, and so
	// is one who is another by now than s.Was.
	AddSubscriber(ctx context.Context, s api.NewSubscriber, replace bool) error
	RemoveSubscriber(ctx context.Context, impi string) error
	// RemoveSubscribers removes those that there are.
	RemoveSubscribers(ctx context.Context, impis []string) error
	// ImportSubscribers stores all or none; each one has passed Check and has
	// its Line, and no IMPI or identity comes twice in all.
	ImportSubscribers(ctx context.Context, all []api.NewSubscriber) (api.ImportResult, error)
	// MergeSubscribers applies all updates or none, and none in a dry run; each one
	// has passed Check and has its Line. It calls progress one call at a time, and
	// not after it has returned.
	MergeSubscribers(ctx context.Context, all []api.SubscriberUpdate, dryRun bool, progress func(api.MergeProgress)) (api.MergeResult, error)
	// MergeDetails stores the details of updates that MergeSubscribers has stored; a dry run
	// takes the subscribers for stored. The result has only what concerns the details.
	MergeDetails(ctx context.Context, all []api.SubscriberUpdate, dryRun bool) (api.MergeResult, error)
	// ExportSubscribers returns all, ordered by IMPI, as they are now.
	ExportSubscribers(ctx context.Context) (iter.Seq[api.Subscriber], error)
}

func (h *handler) subscriberRoutes() []Route {
	const alice = `{"impi":"alice@example.org","realm":"example.org","identities":[{"uri":"sip:alice@example.org"}],"ha1":{"md5":"0123456789abcdef0123456789abcdef"}}`
	impi := required("impi", "The private identity.", "alice@example.org")
	return []Route{{
		ID: "listSubscribers", Method: "GET", Path: api.PathSubscribers, Role: api.Viewer,
		Summary: "List the subscribers", Description: shortPage,
		Params: []Param{matchParam, sortBy(api.SubscriberColumns), pageAfter, pageBefore, pageLimit}, Response: api.SubscriberPage{},
		answer: paged(func(r *http.Request, after string, limit int) (any, error) {
			q, err := api.ParseSubscriberQuery(r.URL.Query())
			if err != nil {
				return nil, err
			}
			q.After, q.Limit = after, limit
			page, err := h.src.Subscribers(r.Context(), q)
			page.Subscribers = notNil(page.Subscribers)
			return page, err
		}),
	}, {
		ID: "getSubscriber", Method: "GET", Path: api.PathSubscriber, Role: api.Viewer,
		Summary: "Get a subscriber, without its secrets",
		Params:  []Param{required("impi", "The private identity, or a public one.", "alice@example.org")}, Response: api.Subscriber{},
		answer: named("impi", func(r *http.Request, id string) (any, error) { return h.src.Subscriber(r.Context(), id) }),
	}, {
		ID: "putSubscriber", Method: "PUT", Path: api.PathSubscriber, Role: api.Administrator,
		Summary:     "Add or replace a subscriber",
		Description: "The body needs the same impi, a realm, an identity, and a secret unless it has keep.",
		Params:      []Param{impi, replaceParam}, Request: api.NewSubscriber{}, Example: alice, Response: api.SubscriberResult{},
		answer: named("impi", h.addSubscriber),
	}, {
		ID: "deleteSubscriber", Method: "DELETE", Path: api.PathSubscriber, Role: api.Administrator,
		Summary: "Remove a subscriber", Params: []Param{impi}, Response: struct{}{},
		answer: named("impi", func(r *http.Request, impi string) (any, error) {
			return struct{}{}, h.src.RemoveSubscriber(r.Context(), impi)
		}),
	}, {
		ID: "deleteSubscribers", Method: "DELETE", Path: api.PathSubscribers, Role: api.Administrator,
		Summary:     "Remove the subscribers with these private identities",
		Description: "Unknown identities are ignored.", Request: []string{}, Example: `["alice@example.org"]`, Response: struct{}{},
		answer: received(func(r *http.Request, impis []string) (any, error) {
			return struct{}{}, h.src.RemoveSubscribers(r.Context(), impis)
		}),
	}, {
		ID: "importSubscribers", Method: "POST", Path: api.PathImport, Role: api.Administrator,
		Summary:     "Add or replace subscribers, all or none",
		Description: fmt.Sprintf("At most %d lines and %d MiB.", api.MaxImport, api.MaxImportBytes>>20),
		Request:     Lines{api.NewSubscriber{}}, Example: alice, Response: api.ImportResult{},
		answer: h.importSubscribers,
	}, {
		ID: "mergeSubscribers", Method: "POST", Path: api.PathMerge, Role: api.Administrator,
		Summary: "Add or update subscribers",
		Description: fmt.Sprintf("A field that is left out keeps its stored value. At most %d lines. A detail that is refused is a warning; "+
			"with the intent add or set, which only a single line can have, it is an error. The last line of the response has result or failed.", api.MaxImport),
		Params:  []Param{flagged("dry_run", "Report the changes and store nothing.")},
		Request: Lines{api.SubscriberUpdate{}}, Example: `{"impi":"alice@example.org","numbers":["tel:+15550100"]}`, Response: Lines{api.MergeLine{}},
		stream: h.mergeSubscribers,
	}, {
		ID: "exportSubscribers", Method: "GET", Path: api.PathExport, Role: api.Administrator,
		Summary: "Stream all subscribers, without their secrets", Response: Lines{api.Subscriber{}},
		stream: h.exportSubscribers,
	}}
}
