package api

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// The paths of missed web calls.
const (
	PathMissedCalls = "/v1/webcall/missed"      // ?all= &group= &after= &limit=: a MissedCallPage
	PathMissedCall  = "/v1/webcall/missed/call" // ?id=
	PathMissedDone  = "/v1/webcall/missed/done" // POST a MissedCallMark: a list of MissedCall
)

// MissedCallSource is the missed web calls, with the methods of Client.
type MissedCallSource interface {
	MissedCalls(ctx context.Context, q MissedCallQuery) (MissedCallPage, error)
	MissedCall(ctx context.Context, id string) (MissedCall, error)
	MarkMissedCalls(ctx context.Context, mark MissedCallMark) ([]MissedCall, error)
}

// Why a web call was missed.
const (
	MissedUnanswered = "unanswered" // no agent was there, or none answered in time
	MissedBusy       = "busy"
	MissedAbandoned  = "abandoned" // the visitor gave up
	MissedClosed     = "closed"    // outside the opening hours
	MissedVoicemail  = "voicemail" // the group's voicemail took the call
	MissedFailed     = "failed"
)

// MissedCall is a web call that no agent answered, a visitor's message, or a call with its message.
type MissedCall struct {
	ID    string    `json:"id"`   // of the message if there is one, else of the CallRecord
	Time  time.Time `json:"time"` // when the call began, or without one the message was left
	Group string    `json:"group"`
	Agent string    `json:"agent,omitempty"` // of a direct call

	Address string `json:"address,omitempty"` // as in WebCall

	// As the visitor gave them.
	Name    string       `json:"name,omitempty"`
	Number  string       `json:"number,omitempty"`
	Text    string       `json:"text,omitempty"`
	Subject string       `json:"subject,omitempty"`
	Page    string       `json:"page,omitempty"`
	Fields  []FormAnswer `json:"fields,omitempty"`

	MessageAt time.Time `json:"message_at,omitzero"` // zero: there is no message

	// Empty for a message without a call.
	CallID string  `json:"call_id,omitempty"`
	Chat   bool    `json:"chat,omitempty"` // without audio
	Cause  string  `json:"cause,omitempty"`
	Reason string  `json:"reason,omitempty"` // for people
	Waited float64 `json:"waited,omitempty"` // seconds

	Done     bool      `json:"done"`
	MarkedBy string    `json:"marked_by,omitempty"` // who last set or cleared Done
	MarkedAt time.Time `json:"marked_at,omitzero"`
}

// ShortID is the beginning of ID, as tables show it.
func (m MissedCall) ShortID() string { return m.ID[:min(len(m.ID), 8)] }

// FormAnswer is an answer in the form before a web call.
type FormAnswer struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// MissedCallQuery asks for missed calls. The zero value asks for the open ones of all groups.
type MissedCallQuery struct {
	All   bool // also those that are done
	Group string
	After string // Next of the previous page
	Limit int
}

// MissedCallPage is a part of the missed calls, the newest first.
type MissedCallPage struct {
	Calls  []MissedCall `json:"calls"`
	Open   int          `json:"open"` // on all pages
	Next   string       `json:"next,omitempty"`
	Silent int          `json:"silent,omitempty"` // nodes that did not answer, and may have entries that no other has
}

// MissedCallMark marks at most MaxPage missed calls as done.
type MissedCallMark struct {
	IDs  []string `json:"ids"`
	Undo bool     `json:"undo,omitempty"` // as open instead
}

// MissedCalls returns a page of the missed web calls and messages.
func (c *Client) MissedCalls(ctx context.Context, q MissedCallQuery) (MissedCallPage, error) {
	v := url.Values{"all": {strconv.FormatBool(q.All)}, "group": {q.Group}, "after": {q.After}}
	if q.Limit > 0 {
		v.Set("limit", strconv.Itoa(q.Limit))
	}
	return get[MissedCallPage](ctx, c, PathMissedCalls, v)
}

// MissedCall returns the missed call whose id, or whose message's id, begins with id.
func (c *Client) MissedCall(ctx context.Context, id string) (MissedCall, error) {
	return get[MissedCall](ctx, c, PathMissedCall, url.Values{"id": {id}})
}

// MarkMissedCalls marks all of the calls or none, and returns them. The id that a call had before
// its message is a Conflict: whoever gives it has not seen the message.
func (c *Client) MarkMissedCalls(ctx context.Context, mark MissedCallMark) ([]MissedCall, error) {
	return post[[]MissedCall](ctx, c, http.MethodPost, PathMissedDone, mark)
}
