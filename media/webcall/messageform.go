package webcall

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"bellwether/controller/state"
	"bellwether/cscf/report/cdr"
	"bellwether/media/webcall/protocol"
)

// The limits of a message, in characters.
const (
	maxMessageName   = 256 // also of subject and page
	maxMessageNumber = 64
	maxMessageText   = 2000
)

var pageID = regexp.MustCompile(`^[A-Za-z0-9_-]{8,64}$`)

// messageForm is the body of POST /message.
type messageForm struct {
	ID      string           `json:"id"`
	Call    string           `json:"call"`
	Group   string           `json:"group"`
	Agent   string           `json:"agent"`
	Name    string           `json:"name"`
	Number  string           `json:"number"`
	Text    string           `json:"text"`
	Subject string           `json:"subject"`
	Page    string           `json:"page"`
	Fields  []protocol.Field `json:"fields"`
	Visitor string           `json:"visitor"`
}

// admittedMessage is what a proxy is asked to store.
type admittedMessage struct {
	Entry   cdr.Missed `json:"entry"`
	Visitor string     `json:"visitor"`         // against whose limits it counts
	Token   string     `json:"token,omitempty"` // the jti of the visitor token
}

// parseMessage ignores unknown fields, which a later widget may send. No refusal quotes the body.
func parseMessage(body []byte) (f messageForm, r *refusal) {
	err := json.Unmarshal(body, &f)
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && e.Field != "" {
		return f, refuse(400, "%s has the wrong type", e.Field)
	}
	f.Name, f.Number = strings.TrimSpace(f.Name), strings.TrimSpace(f.Number)
	f.Text = strings.TrimSpace(strings.ReplaceAll(f.Text, "\r\n", "\n"))
	// These are the site's, so a visitor could not shorten them. A query may hold a secret.
	if i := strings.IndexAny(f.Page, "?#"); i >= 0 {
		f.Page = f.Page[:i]
	}
	f.Subject, f.Page = fmt.Sprintf("%.*s", maxMessageName, f.Subject), fmt.Sprintf("%.*s", maxMessageName, f.Page)
	switch {
	case err != nil || !utf8.Valid(body):
		return f, refuse(400, "the body is not a JSON object in UTF-8")
	case !pageID.MatchString(f.ID):
		return f, refuse(400, "id must be 8 to 64 of A-Z a-z 0-9 _ -")
	case f.Call != "" && !pageID.MatchString(f.Call):
		return f, refuse(400, "call must be 8 to 64 of A-Z a-z 0-9 _ -")
	case (f.Group == "") == (f.Agent == ""):
		return f, refuse(400, "a message needs either group or agent")
	case f.Number == "" && f.Text == "":
		return f, refuse(400, "a message needs a number or a text")
	case len(f.Fields) > protocol.MaxFields:
		return f, refuse(413, "there are more than %d fields", protocol.MaxFields)
	}
	r = cmp.Or(tooLong("name", f.Name, maxMessageName), tooLong("number", f.Number, maxMessageNumber), tooLong("text", f.Text, maxMessageText))
	for _, field := range f.Fields {
		r = cmp.Or(r, tooLong("a field's name", field.Name, protocol.MaxFieldName), tooLong("a field's value", field.Value, protocol.MaxFieldValue))
	}
	return f, r
}

func tooLong(what, text string, limit int) *refusal {
	if utf8.RuneCountInString(text) > limit {
		return refuse(413, "%s has more than %d characters", what, limit)
	}
	return nil
}

// admitMessage reads a message, and checks it as admit does a call.
func (c Config) admitMessage(st *state.State, from *conn, body []byte) (m admittedMessage, r *refusal) {
	f, r := parseMessage(body)
	if r != nil {
		return m, r
	}
	a, r := c.admit(st, from, protocol.Message{
		Call: f.Call, Group: f.Group, Agent: f.Agent, From: f.Name, Subject: f.Subject, Page: f.Page, Fields: f.Fields, Visitor: f.Visitor,
	}, nil)
	if r != nil {
		return m, r
	}
	m = admittedMessage{Entry: entryOf(cdr.MissedMessage, a.Params), Visitor: a.Visitor}
	if len(a.once) > 0 {
		m.Token = a.once[0].ID
	}
	// A second entry with one ID is dropped, so the ID covers what was typed: a visitor may edit
	// that before a retry.
	typed := fmt.Appendf(nil, "%q %q", []string{f.ID, a.Group, a.Agent, f.Name, f.Number, f.Text}, f.Fields)
	m.Entry.ID, m.Entry.Number, m.Entry.Text = fmt.Sprintf("%.12x", sha256.Sum256(typed)), f.Number, f.Text
	return m, nil
}
