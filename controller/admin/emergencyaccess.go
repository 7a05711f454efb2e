package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"bellwether/controller/api"
)

func (h *handler) emergencyAccessRoutes() []Route {
	return []Route{{
		ID: "getEmergencyAccess", Method: "GET", Path: api.PathEmergencyAccess, Role: api.Viewer,
		Summary: "Check each site's way to the emergency services", Response: api.EmergencyAccess{},
		answer: func(r *http.Request) (any, error) { return h.src.DialPlan().EmergencyAccess(r.Context()) },
	}, {
		ID: "findEmergencyClashes", Method: "POST", Path: api.PathEmergencyClashes, Role: api.Viewer,
		Summary: "Find the new public identities that would clash with an emergency number",
		Request: []string{}, Example: `["sip:112@example.org"]`, Response: []api.EmergencyClash{},
		answer: received(func(r *http.Request, identities []string) (any, error) {
			return listed(h.src.DialPlan().EmergencyClashes(r.Context(), identities))
		}),
	}}
}

// clashes warns of the identities that subscribers are about to get. A failed check stops no change.
func (h *handler) clashes(ctx context.Context, all ...api.SubscriberUpdate) (warnings api.ImportWarnings) {
	var identities []string
	var lines []int // of each identity
	for _, u := range all {
		if len(u.Identities) == 0 {
			identities = append(identities, "sip:"+u.IMPI)
		}
		for _, id := range u.Identities {
			identities = append(identities, id.URI)
		}
		identities = append(identities, u.Numbers...)
		for len(lines) < len(identities) {
			lines = append(lines, u.Line)
		}
	}
	found, _ := h.src.DialPlan().EmergencyClashes(ctx, identities)
	for _, c := range found { // each one, so not by Add
		warnings = append(warnings, api.ImportWarning{Cause: "emergency_number", Line: lines[slices.Index(identities, c.Identity)], Text: c.Text})
	}
	return warnings
}

// clashTexts is clashes for whole subscribers, without the lines.
func (h *handler) clashTexts(ctx context.Context, all ...api.NewSubscriber) (texts []string) {
	updates := make([]api.SubscriberUpdate, len(all))
	for i, s := range all {
		updates[i].NewSubscriber = s
	}
	for _, w := range h.clashes(ctx, updates...) {
		texts = append(texts, w.Text)
	}
	return texts
}

// setAttendant answers q, with the warnings of the attendant's number and of its transfers.
func (h *handler) setAttendant(ctx context.Context, q api.MediaQuery) (any, error) {
	plan := h.src.DialPlan() // as it is before the change
	result, err := h.src.Media(ctx, q)
	if err != nil {
		return nil, err
	}
	var at api.Attendant
	encoded, err := json.Marshal(result) // a worker's is JSON already
	if err := cmp.Or(err, json.Unmarshal(encoded, &at)); err != nil {
		return nil, err
	}
	found, _ := plan.EmergencyClashes(ctx, []string{at.Number})
	for _, c := range found {
		at.Warnings = append(at.Warnings, c.Text)
	}
	numbers, _ := plan.ListEmergencyNumbers(ctx) // a failed check stops no change
	for _, n := range numbers {
		if slices.Contains(at.Transfers, n.Number) && !slices.Contains(n.Kinds, "help") && !slices.Contains(n.Kinds, "none") {
			at.Warnings = append(at.Warnings, "the menu's transfer to "+n.Number+" is refused, since that is an emergency number")
		}
	}
	return at, nil
}
