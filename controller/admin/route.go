package admin

import (
	"net/http"
	"slices"

	"bellwether/controller/api"
)

// Route is one operation of the API. The mux, the check of roles and the OpenAPI
// description derive from it.
type Route struct {
	ID, Method, Path     string
	Role                 api.Role // the least that it needs
	Summary, Description string
	Params               []Param
	Request              any    // a value of the body's type; nil: there is no body
	Example              string // of the body
	Response             any    // a value of its type

	// A route has one of these.
	answer func(*http.Request) (any, error)
	stream http.HandlerFunc
}

// NewRoute returns a route for administrators that only one kind of process serves, and that the
// OpenAPI description leaves out.
func NewRoute(method, path string, answer func(*http.Request) (any, error)) Route {
	return Route{Method: method, Path: path, Role: api.Administrator, answer: answer}
}

// Receive returns the answer of a route whose body holds one T in at most limit bytes.
func Receive[T any](limit int64, f func(*http.Request, T) (any, error)) func(*http.Request) (any, error) {
	return receivedUpTo(limit, f)
}

// Pattern returns "METHOD PATH".
func (r Route) Pattern() string { return r.Method + " " + r.Path }

// Lines is a body of NDJSON, with a value of the type of a line.
type Lines struct{ Of any }

// Nullable is a response that may be null.
type Nullable struct{ Of any }

// Section has the routes of one resource.
type Section struct {
	Tag    string
	Routes []Route
}

// Sections describes all routes.
func Sections() []Section { return new(handler).sections() }

func (h *handler) sections() []Section {
	return []Section{
		{"cluster", slices.Concat(h.clusterRoutes(), resource(h, historyRoutes, errHistory),
			resource(h, workerRoutes, errWorkers), resource(h, auditRoutes, errAudit))},
		{"plans", resource(h, planRoutes, errWorkers)},
		{"calls", slices.Concat(h.callRoutes(), resource(h, hssRoutes, errHSS))},
		{"subscribers", h.subscriberRoutes()},
		{"bans", resource(h, banRoutes, errBans)},
		{"settings", slices.Concat(h.settingRoutes(), resource(h, trialRoutes, ErrTrial))},
		{"configuration", h.configRoutes()},
		{"access", slices.Concat(h.accessRoutes(), resource(h, grantRoutes, errRemote))},
		{"node", slices.Concat(h.nodeRoutes(), resource(h, tokenRoutes, errToken),
			resource(h, reloadRoutes, errReload), resource(h, upgradeRoutes, errUpgrade))},
		{"web calls", resource(h, webCallRoutes, errWebCalls)},
		{"missed web calls", resource(h, missedRoutes, errWebCalls)},
		{"SMS", resource(h, smsRoutes, errSMS)},
		{"filter criteria", resource(h, ifcRoutes, errCriteria)},
		{"dial plan", slices.Concat(h.dialPlanRoutes(), h.emergencyAccessRoutes(), h.publicNumberRoutes())},
		{"call services", h.serviceRoutes()},
		{"voicemail", h.voicemailRoutes()},
		{"ring", h.ringRoutes()},
	}
}

// Cluster is the Source of a cluster's node, which has every resource.
type Cluster interface {
	Source
	AuditSource
	BanSource
	CriteriaSource
	GrantSource
	HistorySource
	HSSSource
	MissedSource
	PlanSource
	ReloadSource
	SMSSource
	TokenSource
	TrialSource
	UpgradeSource
	WebCallSource
	WorkerSource
}

// resource returns the routes of a resource with the interface S. Where the Source is no S,
// each of them answers lacking.
func resource[S any](h *handler, routes func(S) []Route, lacking error) []Route {
	src, has := h.src.(S)
	all := routes(src)
	if !has {
		for i := range all {
			all[i].stream, all[i].answer = nil, func(*http.Request) (any, error) { return nil, lacking }
		}
	}
	return all
}

const seeModes = "docs/start/modes.md says what a cluster has beyond it"

// RingLacks returns the error of a PN for something that only a cluster has.
func RingLacks(what, instead string) error {
	return api.Errorf(api.Unsupported, "a ring has no %s", what).Advise(instead)
}
