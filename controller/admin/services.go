package admin

import (
	"encoding/json"
	"net/http"

	"bellwether/controller/api"
)

func (h *handler) serviceRoutes() []Route {
	const partial = "An absent field stays as it is. A target is what a phone would dial, mailbox:USER, or off."
	return []Route{{
		ID: "listUserServices", Method: "GET", Path: api.PathServices, Role: api.Viewer,
		Summary: "List users' forwardings and other services",
		Params:  []Param{optional("user", "One user. Absent: all that have a service.", "alice")}, Response: []api.UserServices{},
		answer: func(r *http.Request) (any, error) {
			return listed(h.src.DialPlan().UserServices(r.Context(), r.URL.Query().Get("user")))
		},
	}, {
		ID: "setUserServices", Method: "PUT", Path: api.PathServices, Role: api.Administrator,
		Summary: "Change a user's services", Description: partial,
		Request: api.ServicesChange{}, Example: `{"user":"alice","forward_busy":"bob"}`, Response: api.DialPlanResult{},
		answer: received(func(r *http.Request, c api.ServicesChange) (any, error) {
			return h.src.DialPlan().SetUserServices(r.Context(), c)
		}),
	}, {
		ID: "listReferences", Method: "GET", Path: api.PathReferences, Role: api.Viewer,
		Summary: "List all that names a user: routes, groups, forwardings, menus and mailboxes",
		Params:  []Param{required("user", "The user.", "alice")}, Response: []api.Reference{},
		answer: named("user", h.references),
	}, {
		ID: "listExtensions", Method: "GET", Path: api.PathExtensions, Role: api.Viewer,
		Summary: "List ring groups, conference rooms and opening hours", Response: []api.Extension{},
		answer: func(r *http.Request) (any, error) { return listed(h.src.DialPlan().Extensions(r.Context())) },
	}, {
		ID: "setRingGroup", Method: "PUT", Path: api.PathRingGroup, Role: api.Administrator,
		Summary: "Add or change a ring group", Description: partial,
		Request: api.RingGroupChange{}, Example: `{"number":"60","name":"Sales","members":["alice","bob"]}`, Response: api.DialPlanResult{},
		answer: received(func(r *http.Request, c api.RingGroupChange) (any, error) {
			return h.src.DialPlan().SetRingGroup(r.Context(), c)
		}),
	}, {
		ID: "setRoom", Method: "PUT", Path: api.PathRoom, Role: api.Administrator,
		Summary: "Add or change a conference room", Description: "An absent field stays as it is. An empty pin removes the PIN.",
		Request: api.RoomChange{}, Example: `{"number":"70","pin":"4711"}`, Response: api.DialPlanResult{},
		answer: received(func(r *http.Request, c api.RoomChange) (any, error) {
			return h.src.DialPlan().SetRoom(r.Context(), c)
		}),
	}, {
		ID: "setHours", Method: "PUT", Path: api.PathHours, Role: api.Administrator,
		Summary: "Set the opening hours of a number", Description: partial,
		Request: api.HoursChange{}, Example: `{"number":"alice","hours":"mon-fri 09:00-17:00","timezone":"Europe/Berlin","closed":"bob"}`, Response: api.DialPlanResult{},
		answer: received(func(r *http.Request, c api.HoursChange) (any, error) {
			return h.src.DialPlan().SetHours(r.Context(), c)
		}),
	}, {
		ID: "setNight", Method: "PUT", Path: api.PathNight, Role: api.Operator,
		Summary: "Set the night switch of a number",
		Request: api.NightSwitch{}, Example: `{"number":"alice","on":true}`, Response: api.DialPlanResult{},
		answer: received(func(r *http.Request, c api.NightSwitch) (any, error) {
			return h.src.DialPlan().SetNight(r.Context(), c)
		}),
	}, {
		ID: "removeExtension", Method: "DELETE", Path: api.PathExtensions, Role: api.Administrator,
		Summary: "Remove a ring group, a conference room or opening hours",
		Request: api.ExtensionRemoval{}, Example: `{"number":"alice","part":"hours"}`, Response: api.DialPlanResult{},
		answer: received(func(r *http.Request, c api.ExtensionRemoval) (any, error) {
			return h.src.DialPlan().RemoveExtension(r.Context(), c)
		}),
	}}
}

// references joins those of the dial plan and of the media server.
func (h *handler) references(r *http.Request, user string) (any, error) {
	services, err := h.src.DialPlan().UserServices(r.Context(), user)
	if err != nil {
		return nil, err
	}
	result, err := h.src.Media(r.Context(), api.MediaQuery{Op: api.ListReferences, User: user})
	ofMedia, _ := result.([]api.Reference)
	if raw, encoded := result.(json.RawMessage); encoded && err == nil {
		err = json.Unmarshal(raw, &ofMedia)
	}
	return notNil(append(services[0].Line.References, ofMedia...)), err
}
