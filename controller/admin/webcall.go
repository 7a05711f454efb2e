package admin

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"

	"bellwether/controller/api"
)

// WebCallSource has the web calls and their agent groups.
type WebCallSource interface {
	// WebCalls returns the web-call proxies with their calls, and the agents.
	WebCalls(ctx context.Context) (api.WebCallStatus, error)
	// CheckWebCalls is that of api.Client.
	CheckWebCalls(ctx context.Context, check api.WebCheck) ([]api.WebFinding, error)
	// EndWebCall is that of api.Client.
	EndWebCall(ctx context.Context, callID string) (api.WebCallStatus, error)
	// AgentGroups lists the agent groups, by name.
	AgentGroups(ctx context.Context) ([]api.AgentGroup, error)
	AgentGroup(ctx context.Context, name string) (api.AgentGroup, error)
	// PutAgentGroup checks and stores g; without replace, a group of the same name is a Conflict.
	PutAgentGroup(ctx context.Context, g api.AgentGroup, replace bool) error
	RemoveAgentGroup(ctx context.Context, name string) error
}

var errWebCalls = RingLacks("web calls", seeModes)

func webCallRoutes(src WebCallSource) []Route {
	group := required("name", "The name of the agent group.", "sales")
	return []Route{{
		ID: "getWebCalls", Method: "GET", Path: api.PathWebCalls, Role: api.Viewer,
		Summary: "Get the web-call proxies, their calls and the agents", Response: api.WebCallStatus{},
		answer: func(r *http.Request) (any, error) {
			s, err := src.WebCalls(r.Context())
			s.Proxies, s.Calls, s.Agents = notNil(s.Proxies), notNil(s.Calls), notNil(s.Agents)
			return s, err
		},
	}, {
		ID: "endWebCall", Method: "DELETE", Path: api.PathWebCall, Role: api.Operator,
		Summary: "Hang up a web call", Description: "The response lists the calls that were ended.",
		Params: []Param{required("call_id", "A Call-ID, or * for all calls.", "*")}, Response: api.WebCallStatus{},
		answer: named("call_id", func(r *http.Request, callID string) (any, error) {
			return src.EndWebCall(r.Context(), callID)
		}),
	}, {
		ID: "checkWebCalls", Method: "POST", Path: api.PathWebCheck, Role: api.Administrator,
		Summary: "Try the certificate, the PBX, each agent, the audio and the webhook", Description: "Phones ring, and the response can take minutes.",
		Request: api.WebCheck{}, Example: `{"no_calls":true}`, Response: []api.WebFinding{},
		answer: received(func(r *http.Request, check api.WebCheck) (any, error) {
			return listed(src.CheckWebCalls(r.Context(), check))
		}),
	}, {
		ID: "listAgentGroups", Method: "GET", Path: api.PathAgentGroups, Role: api.Viewer,
		Summary: "List the agent groups", Response: []api.AgentGroup{},
		answer: func(r *http.Request) (any, error) { return listed(src.AgentGroups(r.Context())) },
	}, {
		ID: "getAgentGroup", Method: "GET", Path: api.PathAgentGroup, Role: api.Viewer,
		Summary: "Get an agent group", Params: []Param{group}, Response: api.AgentGroup{},
		answer: named("name", func(r *http.Request, name string) (any, error) {
			return src.AgentGroup(r.Context(), name)
		}),
	}, {
		ID: "putAgentGroup", Method: "PUT", Path: api.PathAgentGroup, Role: api.Administrator,
		Summary: "Add or replace an agent group", Description: "A field that is left out has its default.",
		Params: []Param{replaceParam}, Request: api.AgentGroup{}, Example: `{"name":"sales","agents":["sip:1001@example.org"]}`, Response: struct{}{},
		answer: func(r *http.Request) (any, error) { return putAgentGroup(src, r) },
	}, {
		ID: "deleteAgentGroup", Method: "DELETE", Path: api.PathAgentGroup, Role: api.Administrator,
		Summary: "Remove an agent group", Params: []Param{group}, Response: struct{}{},
		answer: named("name", func(r *http.Request, name string) (any, error) {
			return struct{}{}, src.RemoveAgentGroup(r.Context(), name)
		}),
	}}
}

// putAgentGroup stores a group. A field that the body leaves out has its default.
func putAgentGroup(src WebCallSource, r *http.Request) (any, error) {
	replace, err := boolean(r, "replace")
	if err != nil {
		return nil, err
	}
	g := api.NewAgentGroup("")
	dec := decoder(r, maxBody)
	if err := dec.Decode(&g); err != nil {
		return nil, malformed(err)
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return nil, malformed(errors.New("unexpected data after the group"))
	}
	return struct{}{}, src.PutAgentGroup(r.Context(), g, replace)
}

// boolean is a value of the query; false if it has none.
func boolean(r *http.Request, key string) (bool, error) {
	text := r.URL.Query().Get(key)
	value, err := strconv.ParseBool(text)
	if err != nil && text != "" {
		return false, api.Errorf(api.Invalid, "%s is %q", key, text).Advise("write true or false")
	}
	return value, nil
}
