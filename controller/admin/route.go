package admin

import (
	"net/http"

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
		{"cluster", h.clusterRoutes()},
		{"plans", h.planRoutes()},
		{"calls", h.callRoutes()},
		{"subscribers", h.subscriberRoutes()},
		{"bans", h.banRoutes()},
		{"settings", h.settingRoutes()},
		{"access", h.grantRoutes()},
		{"node", h.nodeRoutes()},
		{"web calls", h.webCallRoutes()},
		{"missed web calls", h.missedRoutes()},
		{"SMS", h.smsRoutes()},
		{"filter criteria", h.ifcRoutes()},
		{"dial plan", h.dialPlanRoutes()},
		{"call services", h.serviceRoutes()},
		{"voicemail", h.voicemailRoutes()},
		{"ring", h.ringRoutes()},
	}
}
