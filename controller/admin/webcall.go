package admin

import (
	"errors"
	"io"
	"net/http"
	"strconv"

	"bellwether/controller/api"
)

// routeWebCalls adds the routes of web calls and agent groups.
func (h *handler) routeWebCalls() {
	h.get(api.PathWebCalls, func(r *http.Request) (any, error) {
		s, err := h.src.WebCalls(r.Context())
		s.Proxies, s.Calls, s.Agents = notNil(s.Proxies), notNil(s.Calls), notNil(s.Agents)
		return s, err
	})
	h.answer("DELETE "+api.PathWebCall, named("call_id", func(r *http.Request, callID string) (any, error) {
		return h.src.EndWebCall(r.Context(), callID)
	}))
	h.get(api.PathAgentGroups, func(r *http.Request) (any, error) { return listed(h.src.AgentGroups(r.Context())) })
	h.get(api.PathAgentGroup, named("name", func(r *http.Request, name string) (any, error) {
		return h.src.AgentGroup(r.Context(), name)
	}))
	h.answer("PUT "+api.PathAgentGroup, h.putAgentGroup)
	h.answer("DELETE "+api.PathAgentGroup, named("name", func(r *http.Request, name string) (any, error) {
		return struct{}{}, h.src.RemoveAgentGroup(r.Context(), name)
	}))
}

// putAgentGroup stores a group. A field that the body leaves out has its default.
func (h *handler) putAgentGroup(r *http.Request) (any, error) {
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
	return struct{}{}, h.src.PutAgentGroup(r.Context(), g, replace)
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
