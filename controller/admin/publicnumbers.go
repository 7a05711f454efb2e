package admin

import (
	"context"
	"net/http"
	"strings"

	"bellwether/controller/api"
)

// NumberSource says which public numbers lead nowhere.
type NumberSource interface {
	PublicNumbers(ctx context.Context, q api.NumberQuery) (api.NumberReport, error)
	// BeginChange returns a function that lists the dead ends which have come since.
	// With menus, the change may be one of an attendant.
	BeginChange(ctx context.Context, menus bool) func() api.NumberReport
}

func (h *handler) publicNumberRoutes() []Route {
	return []Route{{
		ID: "checkPublicNumbers", Method: "GET", Path: api.PathPublicNumbers, Role: api.Viewer,
		Summary:     "List the public numbers that reach neither a person nor a mailbox with room",
		Description: "With a parameter, it lists those that a removal would add. Nothing is changed.",
		Params: []Param{
			optional("without_user", "A user to be removed.", "alice"),
			optional("without_mailbox", "The user of a mailbox to be removed.", "alice"),
			optional("without_attendant", "The number of an attendant to be removed.", "100"),
			optional("full_mailbox", "In place of a removal: the user of a mailbox that is taken to be full.", "alice"),
		},
		Response: api.NumberReport{},
		answer: func(r *http.Request) (any, error) {
			v := r.URL.Query()
			return h.src.Numbers().PublicNumbers(r.Context(), api.NumberQuery{
				WithoutUser: v.Get("without_user"), WithoutMailbox: v.Get("without_mailbox"), WithoutAttendant: v.Get("without_attendant"),
				FullMailbox: v.Get("full_mailbox"),
			})
		},
	}}
}

// warningOfDeadEnds returns the answer of a route. If that makes a change, and its response can hold
// warnings, those name the public numbers that the change has cut off.
func (h *handler) warningOfDeadEnds(route Route) func(*http.Request) (any, error) {
	if _, warns := withWarnings(route.Response, nil); !warns || route.Role == api.Viewer {
		return route.answer
	}
	_, menus := route.Response.(api.Attendant)
	return func(r *http.Request) (any, error) {
		since := h.src.Numbers().BeginChange(r.Context(), menus)
		result, err := route.answer(r)
		if err == nil {
			result, _ = withWarnings(result, since().Warnings())
		}
		return result, err
	}
}

// withWarnings adds some to the result of a change; false if it has no room for any.
func withWarnings(result any, warnings []string) (any, bool) {
	switch r := result.(type) {
	case api.DialPlanResult:
		r.Warnings = append(r.Warnings, warnings...)
		return r, true
	case api.SubscriberResult:
		r.Warnings = append(r.Warnings, warnings...)
		return r, true
	case api.Attendant:
		r.Warnings = append(r.Warnings, warnings...)
		return r, true
	case api.ImportResult:
		r.Warning = strings.TrimSpace(r.Warning + "\n" + strings.Join(warnings, "\n"))
		return r, true
	case api.Setting:
		var notes []string // first, since a screen may cut the line
		for _, warning := range warnings {
			notes = append(notes, "warning: "+warning)
		}
		r.Notes = append(notes, r.Notes...)
		return r, true
	}
	return result, false
}
