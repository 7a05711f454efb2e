package api

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// The paths of the dial plan.
const (
	PathRoutes  = "/v1/routes"         // GET ?match= &after= &limit=: a RoutePage; PUT a RouteChange; DELETE a RouteRemoval
	PathExplain = "/v1/routes/explain" // POST a RouteQuery: an Explanation
	PathCallers = "/v1/callers"        // GET ?user=: a list of Caller; PUT a CallerChange
)

// MaxRouteBytes limits a RouteChange in JSON, and a file of routes.
const MaxRouteBytes = 64 << 20

// DialPlanSource is the trunks, routes and callers, with the methods of Client.
type DialPlanSource interface {
	ServiceSource
	Trunks(ctx context.Context) ([]Trunk, error)
	Trunk(ctx context.Context, name string) (Trunk, error)
	PutTrunk(ctx context.Context, change TrunkChange) (DialPlanResult, error)
	RemoveTrunk(ctx context.Context, r TrunkRemoval) (DialPlanResult, error)
	TestTrunk(ctx context.Context, name string) (Trunk, error)
	Routes(ctx context.Context, match, after string, limit int) (RoutePage, error)
	PutRoutes(ctx context.Context, change RouteChange) (DialPlanResult, error)
	ImportRoutes(ctx context.Context, in RouteImport, progress func(RouteProgress)) (RouteImportResult, error)
	RemoveRoutes(ctx context.Context, r RouteRemoval) (DialPlanResult, error)
	Explain(ctx context.Context, q RouteQuery) (Explanation, error)
	ListEmergencyNumbers(ctx context.Context) ([]EmergencyNumber, error)
	EndCallback(ctx context.Context, end CallbackEnd) (DialPlanResult, error)
	EmergencyAccess(ctx context.Context) (EmergencyAccess, error)
	EmergencyClashes(ctx context.Context, identities []string) ([]EmergencyClash, error)
	Callers(ctx context.Context, user string) ([]Caller, error)
	SetCaller(ctx context.Context, change CallerChange) (DialPlanResult, error)
}

// CallClasses lists the classes of service. Each includes those before it.
func CallClasses() []string { return []string{"internal", "national", "international", "premium"} }

// DialPlanResult is the outcome of a change.
type DialPlanResult struct {
	Text     string   `json:"text"`
	Warnings []string `json:"warnings,omitempty"`
}

// Route sends calls to one of Trunk, Users, Voicemail, Subscribers and Block.
type Route struct {
	Incoming  bool   `json:"incoming,omitempty"` // implied by FromTrunk, Users, Voicemail and Subscribers
	Match     string `json:"match"`
	FromTrunk string `json:"from_trunk,omitempty"`

	Trunk       string   `json:"trunk,omitempty"`
	Users       []string `json:"users,omitempty"`
	Voicemail   string   `json:"voicemail,omitempty"`
	Subscribers bool     `json:"subscribers,omitempty"`
	Block       bool     `json:"block,omitempty"`

	Priority    *int   `json:"priority,omitempty"` // always set in a response
	Weight      int    `json:"weight,omitempty"`
	RingSeconds int    `json:"ring_seconds,omitempty"`
	Strip       int    `json:"strip,omitempty"`
	Prepend     string `json:"prepend,omitempty"`
	Class       string `json:"class,omitempty"`

	Line int `json:"line,omitempty"` // of a file, for errors
}

// Direction is "out", "in" or "in from TRUNK".
func (r Route) Direction() string {
	switch {
	case r.FromTrunk != "":
		return "in from " + r.FromTrunk
	case r.Incoming:
		return "in"
	}
	return "out"
}

// Target describes where the route leads.
func (r Route) Target() string {
	switch {
	case r.Trunk != "":
		return "trunk " + r.Trunk
	case r.Voicemail != "":
		return "voicemail of " + r.Voicemail
	case r.Subscribers:
		return "any subscriber"
	case r.Block:
		return "blocked"
	}
	return strings.Join(r.Users, ", ")
}

// Options describes the route's optional settings.
func (r Route) Options() string {
	var parts []string
	add := func(set bool, format string, value any) {
		if set {
			parts = append(parts, fmt.Sprintf(format, value))
		}
	}
	add(r.Weight > 1, "weight %d", r.Weight)
	add(r.RingSeconds > 0, "ring %ds", r.RingSeconds)
	add(r.Strip > 0, "strip %d", r.Strip)
	add(r.Prepend != "", "prepend %s", r.Prepend)
	add(r.Class != "", "class %s", r.Class)
	return strings.Join(parts, ", ")
}

// String describes a stored route in one line.
func (r Route) String() string {
	calls, called := "calls", strings.TrimSuffix(r.Match, "*")
	if r.FromTrunk != "" {
		calls = "calls from trunk " + r.FromTrunk
	} else if r.Incoming {
		calls = "incoming calls"
	}
	switch {
	case called == "":
		called = "any number or name"
	case called == "+":
		called = "any public number"
	case called == "emergency":
		called = "emergency numbers"
	case called[0] == '@' || r.Incoming && called == r.Match:
	case called[0] == '+':
		called = "numbers that begin with " + called
	default:
		called = "extensions that begin with " + called
	}
	return strings.TrimSuffix(fmt.Sprintf("%s to %s: %s (%s)", calls, called, r.Target(), r.Options()), " ()")
}

// RoutePage is a part of the routes: incoming before outgoing, by match and priority.
type RoutePage struct {
	Routes   []Route  `json:"routes"`
	Total    int      `json:"total"`
	Next     string   `json:"next,omitempty"`
	Warnings []string `json:"warnings,omitempty"` // only on the first page
}

// RouteChange stores routes. Each replaces the route with the same match, source and target.
type RouteChange struct {
	Routes  []Route `json:"routes"`
	Replace bool    `json:"replace,omitempty"` // remove the other international prefixes of these routes' trunks
	DryRun  bool    `json:"dry_run,omitempty"`
}

// RouteRemoval removes the routes with the match of Route, and with its source and target
// where it has them. More than one is a Conflict without All.
type RouteRemoval struct {
	Route Route `json:"route"`
	All   bool  `json:"all,omitempty"`
}

// RouteQuery is a call to explain. Without From and FromTrunk, the caller has the default class.
type RouteQuery struct {
	Number    string `json:"number"`
	From      string `json:"from,omitempty"` // a user; with FromTrunk, the calling number
	FromTrunk string `json:"from_trunk,omitempty"`
}

// Explanation is what the dial plan does with a call.
type Explanation struct {
	Text      string      `json:"text"`
	Number    string      `json:"number,omitempty"`
	Tariff    string      `json:"tariff,omitempty"`
	Class     string      `json:"class,omitempty"` // of the caller
	Needs     string      `json:"needs,omitempty"` // the class that the call needs
	Emergency bool        `json:"emergency,omitempty"`
	Local     string      `json:"local,omitempty"`  // the URI of a call that stays in the cluster
	Status    int         `json:"status,omitempty"` // of a refusal
	Steps     []RouteStep `json:"steps,omitempty"`
	Hops      []RouteHop  `json:"hops,omitempty"` // of Local
	Warnings  []string    `json:"warnings,omitempty"`
}

// RouteStep is one attempt of a call.
type RouteStep struct {
	Text     string   `json:"text"`
	Route    Route    `json:"route"`
	Users    []string `json:"users,omitempty"`
	Number   string   `json:"number,omitempty"` // as sent to the trunk
	CallerID string   `json:"caller_id,omitempty"`

	Hops []RouteHop `json:"hops,omitempty"` // of Users
}

// Caller is the class, caller ids, networks and limits in force for a subscriber.
type Caller struct {
	IMPI        string `json:"impi"`
	Class       string `json:"class"`
	OwnClass    bool   `json:"own_class"`
	CallerID    string `json:"caller_id"` // "": the trunk's number
	OwnCallerID bool   `json:"own_caller_id"`

	MaxCalls      int  `json:"max_calls"` // simultaneous outside calls; 0: no limit
	OwnMaxCalls   bool `json:"own_max_calls"`
	MaxMinutes    int  `json:"max_minutes"` // of an outside call; 0: no limit
	OwnMaxMinutes bool `json:"own_max_minutes"`

	EmergencyCallerID string   `json:"emergency_caller_id,omitempty"` // "": emergency calls show CallerID
	Networks          []string `json:"networks,omitempty"`            // from which the user may register and call; none: all
}

// CallerChange changes a Caller. An empty field stays, and "default" resets it.
type CallerChange struct {
	User     string `json:"user"`
	Class    string `json:"class,omitempty"`
	CallerID string `json:"caller_id,omitempty"`

	MaxCalls   string `json:"max_calls,omitempty"`   // a number, or "unlimited"
	MaxMinutes string `json:"max_minutes,omitempty"` // likewise

	EmergencyCallerID string `json:"emergency_caller_id,omitempty"`
	Networks          string `json:"networks,omitempty"` // as for ParseNetworks
}

// Routes returns a page of the routes whose match, source or target contains a text.
func (c *Client) Routes(ctx context.Context, match, after string, limit int) (RoutePage, error) {
	return get[RoutePage](ctx, c, PathRoutes, url.Values{"match": {match}, "after": {after}, "limit": {strconv.Itoa(limit)}})
}

// PutRoutes stores routes, after it has checked all of them.
func (c *Client) PutRoutes(ctx context.Context, change RouteChange) (DialPlanResult, error) {
	return post[DialPlanResult](ctx, c, http.MethodPut, PathRoutes, change)
}

// RemoveRoutes removes routes.
func (c *Client) RemoveRoutes(ctx context.Context, r RouteRemoval) (DialPlanResult, error) {
	return post[DialPlanResult](ctx, c, http.MethodDelete, PathRoutes, r)
}

// Explain evaluates the dial plan for a call, and sends nothing.
func (c *Client) Explain(ctx context.Context, q RouteQuery) (Explanation, error) {
	return post[Explanation](ctx, c, http.MethodPost, PathExplain, q)
}

// Callers returns one user, or for "" all that have their own class or caller id.
func (c *Client) Callers(ctx context.Context, user string) ([]Caller, error) {
	return get[[]Caller](ctx, c, PathCallers, url.Values{"user": {user}})
}

// SetCaller changes a user's class or caller id.
func (c *Client) SetCaller(ctx context.Context, change CallerChange) (DialPlanResult, error) {
	return post[DialPlanResult](ctx, c, http.MethodPut, PathCallers, change)
}
