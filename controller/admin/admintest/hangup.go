package admintest

import (
	"context"
	"strings"

	"bellwether/controller/api"
)

// HangUp selects from CallList by Call-ID or user, and removes nothing. A call to 112 is an emergency call.
func (s *Source) HangUp(_ context.Context, h api.HangUp) (api.HangUpResult, error) {
	r := api.HangUpResult{Ended: []string{}, Emergency: []string{}}
	for _, c := range s.CallList {
		switch {
		case c.CallID != h.CallID && (h.User == "" || !holds(h.User, c.From, c.To)):
		case strings.HasPrefix(c.To, "sip:112@") && !h.Force:
			r.Emergency = append(r.Emergency, c.CallID)
		default:
			r.Ended = append(r.Ended, c.CallID)
		}
	}
	return r, s.Err
}
