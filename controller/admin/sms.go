package admin

import (
	"net/http"
	"strconv"

	"bellwether/controller/api"
)

// SMSSource has an SMS centre.
type SMSSource interface {
	// SMS returns the SMS centre, for one request.
	SMS() api.SMSSource
}

var errSMS = RingLacks("SMS centre", seeModes)

func smsRoutes(src SMSSource) []Route {
	return []Route{{
		ID: "listSMS", Method: "GET", Path: api.PathSMS, Role: api.Viewer,
		Summary: "List short messages without their text, the newest first",
		Params: []Param{
			optional("user", "Only those from or to this user or number.", "alice"), flagged("waiting", "Only those that wait."), pageAfter, pageLimit,
		}, Response: api.SMSPage{},
		answer: paged(func(r *http.Request, after string, limit int) (any, error) {
			waiting, err := boolean(r, "waiting")
			if err != nil {
				return nil, err
			}
			return src.SMS().ListSMS(r.Context(), api.SMSQuery{User: r.URL.Query().Get("user"), Waiting: waiting, After: after, Limit: limit})
		}),
	}, {
		ID: "sendSMS", Method: "POST", Path: api.PathSMS, Role: api.Operator,
		Summary: "Send a text to a subscriber", Description: "Answers with the first part of the text once that is stored. Delivery follows.",
		Request: api.NewSMS{}, Example: `{"to":"alice","text":"The gate is open."}`, Response: api.SMS{},
		answer: received(func(r *http.Request, text api.NewSMS) (any, error) { return src.SMS().SendSMS(r.Context(), text) }),
	}, {
		ID: "cancelSMS", Method: "DELETE", Path: api.PathSMS, Role: api.Operator,
		Summary: "Cancel a text that waits", Params: []Param{required("id", "The ID of any waiting part of the text.", "1")}, Response: api.SMSCancellation{},
		answer: named("id", func(r *http.Request, text string) (any, error) {
			id, err := strconv.ParseUint(text, 10, 64)
			if err != nil {
				return nil, api.Errorf(api.Invalid, "id is %.40q, not a number", text)
			}
			return src.SMS().CancelSMS(r.Context(), id)
		}),
	}}
}
