package admin

import (
	"net/http"

	"bellwether/controller/api"
)

func (h *handler) voicemailRoutes() []Route {
	message := required("id", "The id of the message.", "1")
	number := required("user", "The number of the attendant.", "100")
	page := []Param{matchParam, pageAfter, pageLimit}
	return []Route{{
		ID: "listMailboxes", Method: "GET", Path: api.PathMailboxes, Role: api.Viewer,
		Summary: "List the mailboxes, with the use of the store", Description: shortPage, Params: page, Response: api.MailboxPage{},
		answer: h.mediaList(api.ListMailboxes),
	}, {
		ID: "getMailbox", Method: "GET", Path: api.PathMailbox, Role: api.Viewer,
		Summary: "Get a mailbox with the list of its messages", Params: []Param{userParam}, Response: api.Mailbox{},
		answer: h.media(api.ShowMailbox),
	}, {
		ID: "putMailbox", Method: "PUT", Path: api.PathMailbox, Role: api.Administrator,
		Summary: "Create or change a mailbox", Description: "A field that is left out keeps its value.",
		Params: []Param{userParam}, Request: api.MailboxChange{}, Example: `{"ring_seconds":20}`, Response: api.Mailbox{},
		answer: h.media(api.SetMailbox),
	}, {
		ID: "deleteMailbox", Method: "DELETE", Path: api.PathMailbox, Role: api.Administrator,
		Summary: "Remove a mailbox with its messages", Params: []Param{userParam}, Response: struct{}{},
		answer: h.media(api.RemoveMailbox),
	}, {
		ID: "getVoiceMessage", Method: "GET", Path: api.PathVoiceMessage, Role: api.Operator, // as a trace
		Summary: "Get a recording, as a WAV file in base64", Params: []Param{userParam, message}, Response: []byte{},
		answer: h.media(api.GetMessage),
	}, {
		ID: "deleteVoiceMessage", Method: "DELETE", Path: api.PathVoiceMessage, Role: api.Operator,
		Summary: "Delete a recording", Params: []Param{userParam, message}, Response: struct{}{},
		answer: h.media(api.DeleteMessage),
	}, {
		ID: "getGreeting", Method: "GET", Path: api.PathGreeting, Role: api.Operator,
		Summary: "Get a user's own greeting, as a WAV file in base64", Params: []Param{userParam}, Response: []byte{},
		answer: h.media(api.GetGreeting),
	}, {
		ID: "getVoicemailSettings", Method: "GET", Path: api.PathVoicemailSettings, Role: api.Viewer,
		Summary: "Get the mail server, the operator and the language", Response: api.VoicemailSettings{},
		answer: func(r *http.Request) (any, error) {
			return h.src.Media(r.Context(), api.MediaQuery{Op: api.ShowVoicemailSettings})
		},
	}, {
		ID: "putVoicemailSettings", Method: "PUT", Path: api.PathVoicemailSettings, Role: api.Administrator,
		Summary: "Set the mail server, the operator or the language", Description: "A field that is left out keeps its value.",
		Request: api.VoicemailSettingsChange{}, Example: `{"operator":"10"}`, Response: api.VoicemailSettings{},
		answer: received(func(r *http.Request, c api.VoicemailSettingsChange) (any, error) {
			return h.src.Media(r.Context(), api.MediaQuery{Op: api.SetVoicemailSettings, Settings: c})
		}),
	}, {
		ID: "sendTestEmail", Method: "POST", Path: api.PathTestEmail, Role: api.Administrator,
		Summary: "Send a test mail", Request: api.TestEmail{}, Example: `{"to":"alice@example.org"}`, Response: struct{}{},
		answer: received(func(r *http.Request, t api.TestEmail) (any, error) {
			return h.src.Media(r.Context(), api.MediaQuery{Op: api.SendTestEmail, Test: t})
		}),
	}, {
		ID: "listAttendants", Method: "GET", Path: api.PathAttendants, Role: api.Viewer,
		Summary: "List the auto-attendants, with the use of the store", Description: shortPage, Params: page, Response: api.AttendantPage{},
		answer: h.mediaList(api.ListAttendants),
	}, {
		ID: "getPrompt", Method: "GET", Path: api.PathPrompt, Role: api.Operator,
		Summary: "Get a prompt of an auto-attendant, as a WAV file in base64",
		Params:  []Param{number, required("name", "The name of the prompt in the menu.", "welcome.wav")}, Response: []byte{},
		answer: h.media(api.GetPrompt),
	}, {
		ID: "getAttendant", Method: "GET", Path: api.PathAttendant, Role: api.Viewer,
		Summary: "Get an auto-attendant", Params: []Param{number}, Response: api.Attendant{},
		answer: h.media(api.ShowAttendant),
	}, {
		ID: "putAttendant", Method: "PUT", Path: api.PathAttendant, Role: api.Administrator,
		Summary: "Replace the menu and the prompts of an auto-attendant",
		Params:  []Param{number}, Request: api.AttendantChange{}, Response: api.Attendant{},
		answer: h.media(api.SetAttendant),
	}, {
		ID: "deleteAttendant", Method: "DELETE", Path: api.PathAttendant, Role: api.Administrator,
		Summary: "Remove an auto-attendant", Params: []Param{number}, Response: struct{}{},
		answer: h.media(api.RemoveAttendant),
	}}
}

func (h *handler) mediaList(op api.MediaOp) func(*http.Request) (any, error) {
	return paged(func(r *http.Request, after string, limit int) (any, error) {
		return h.src.Media(r.Context(), api.MediaQuery{Op: op, List: api.MediaListQuery{Match: r.URL.Query().Get("match"), After: after, Limit: limit}})
	})
}

// media answers with an operation on a mailbox or an attendant.
func (h *handler) media(op api.MediaOp) func(*http.Request) (any, error) {
	return named("user", func(r *http.Request, user string) (any, error) {
		q := api.MediaQuery{Op: op, User: user, ID: r.URL.Query().Get("id")}
		var err error
		switch op {
		case api.GetMessage, api.DeleteMessage:
			return named("id", func(r *http.Request, _ string) (any, error) { return h.src.Media(r.Context(), q) })(r)
		case api.GetPrompt:
			return named("name", func(r *http.Request, name string) (any, error) { q.ID = name; return h.src.Media(r.Context(), q) })(r)
		case api.SetMailbox:
			err = decoder(r, api.MaxMediaChange).Decode(&q.Mailbox)
		case api.SetAttendant:
			err = decoder(r, api.MaxMediaChange).Decode(&q.Attendant)
		}
		if err != nil {
			return nil, malformed(err)
		}
		if op == api.SetAttendant {
			return h.setAttendant(r.Context(), q)
		}
		return h.src.Media(r.Context(), q)
	})
}
