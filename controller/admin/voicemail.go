package admin

import (
	"net/http"

	"bellwether/controller/api"
)

// routeMedia adds the routes of mailboxes and attendants.
func (h *handler) routeMedia() {
	for pattern, op := range map[string]api.MediaOp{
		"GET " + api.PathMailbox:         api.ShowMailbox,
		"PUT " + api.PathMailbox:         api.SetMailbox,
		"DELETE " + api.PathMailbox:      api.RemoveMailbox,
		"GET " + api.PathVoiceMessage:    api.GetMessage,
		"DELETE " + api.PathVoiceMessage: api.DeleteMessage,
		"GET " + api.PathAttendant:       api.ShowAttendant,
		"PUT " + api.PathAttendant:       api.SetAttendant,
		"DELETE " + api.PathAttendant:    api.RemoveAttendant,
	} {
		h.answer(pattern, named("user", func(r *http.Request, user string) (any, error) {
			q := api.MediaQuery{Op: op, User: user, ID: r.URL.Query().Get("id")}
			var err error
			switch op {
			case api.GetMessage, api.DeleteMessage:
				return named("id", func(r *http.Request, _ string) (any, error) { return h.src.Media(r.Context(), q) })(r)
			case api.SetMailbox:
				err = decoder(r, api.MaxMediaChange).Decode(&q.Mailbox)
			case api.SetAttendant:
				err = decoder(r, api.MaxMediaChange).Decode(&q.Attendant)
			}
			if err != nil {
				return nil, malformed(err)
			}
			return h.src.Media(r.Context(), q)
		}))
	}
}
