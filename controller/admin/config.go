package admin

import (
	"net/http"

	"bellwether/controller/api"
)

func (h *handler) configRoutes() []Route {
	const example = `{"config":{"rooms":[{"number":"70","name":"Meeting"}]}}`
	return []Route{{
		ID: "getConfig", Method: "GET", Path: api.PathConfig, Role: api.Administrator,
		Summary: "Get the whole configuration, without secrets",
		Params:  []Param{optional("saved", "true: the one that a rollback would apply, with its audio.", "false")}, Response: api.Config{},
		answer: func(r *http.Request) (any, error) {
			return h.src.Configuration().Config(r.Context(), r.URL.Query().Get("saved") == "true")
		},
	}, {
		ID: "listConfigDoubts", Method: "GET", Path: api.PathConfigDoubts, Role: api.Administrator,
		Summary: "List the first 100 stored values that would be refused as new ones", Response: []api.ConfigDoubt{},
		answer: func(r *http.Request) (any, error) { return h.src.Configuration().ConfigDoubts(r.Context()) },
	}, {
		ID: "planConfig", Method: "POST", Path: api.PathConfigPlan, Role: api.Administrator,
		Summary: "Check a whole configuration, and list what applying it would change",
		Request: api.ConfigRequest{}, Example: example, Response: api.ConfigPlan{},
		answer: receivedUpTo(api.MaxConfigBytes, func(r *http.Request, c api.ConfigRequest) (any, error) {
			return h.src.Configuration().PlanConfig(r.Context(), c)
		}),
	}, {
		ID: "applyConfig", Method: "POST", Path: api.PathConfigApply, Role: api.Administrator,
		Summary:     "Apply a whole configuration, with progress",
		Description: "The request needs the basis of its plan. The last line of the response has result or failed.",
		Request:     api.ConfigRequest{}, Example: example, Response: Lines{api.ConfigApplyLine{}},
		stream: h.applyConfig,
	}}
}

// applyConfig answers as mergeSubscribers does.
func (h *handler) applyConfig(w http.ResponseWriter, r *http.Request) {
	out := lines{w: w} // a client that has gone needs no answer
	_, err := receivedUpTo(api.MaxConfigBytes, func(r *http.Request, c api.ConfigRequest) (any, error) {
		result, err := h.src.Configuration().ApplyConfig(r.Context(), c, func(p api.ConfigProgress) { _ = out.send(api.ConfigApplyLine{Progress: &p}) })
		if err == nil {
			_ = out.send(api.ConfigApplyLine{Result: &result})
		}
		return nil, err
	})(r)
	if err != nil && out.begun {
		_ = out.send(api.ConfigApplyLine{Failed: told(err)})
	} else if err != nil {
		fail(w, err)
	}
}
