package api

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// PathSMS is that of the SMS centre. GET ?user=&waiting=&after=&limit=: an SMSPage; POST a NewSMS;
// DELETE ?id=: an SMSCancellation.
const PathSMS = "/v1/sms"

// SMSWaiting is the state of a short message that no phone has acknowledged yet.
const SMSWaiting = "waiting"

// SMSSource is the SMS centre, with the methods of Client.
type SMSSource interface {
	ListSMS(ctx context.Context, q SMSQuery) (SMSPage, error)
	SendSMS(ctx context.Context, text NewSMS) (SMS, error)
	CancelSMS(ctx context.Context, id uint64) (SMSCancellation, error)
}

// SMS is a short message, one part of a long text, or a status report. It never has the text.
type SMS struct {
	ID      uint64    `json:"id"`
	Time    time.Time `json:"time"`
	From    string    `json:"from"`
	To      string    `json:"to"`
	Part    int       `json:"part"`
	Parts   int       `json:"parts"`
	Report  bool      `json:"report,omitempty"`
	State   string    `json:"state"`            // SMSWaiting, delivered, expired, rejected, cancelled or removed
	Reason  string    `json:"reason,omitempty"` // why it waits, if that is known
	Expires time.Time `json:"expires"`
	Ended   time.Time `json:"ended,omitzero"`
}

// Kind is "text", "part 2/3" or "report".
func (m SMS) Kind() string {
	switch {
	case m.Report:
		return "report"
	case m.Parts > 1:
		return "part " + strconv.Itoa(m.Part) + "/" + strconv.Itoa(m.Parts)
	}
	return "text"
}

// SMSQuery selects short messages.
type SMSQuery struct {
	User    string // sender or recipient
	Waiting bool
	After   string // SMSPage.Next
	Limit   int
}

// SMSPage is some short messages, the newest first.
type SMSPage struct {
	Messages []SMS  `json:"messages"`
	Waiting  int    `json:"waiting"` // on all pages
	Next     string `json:"next,omitempty"`
}

// NewSMS is an operator's text.
type NewSMS struct {
	To           string `json:"to"`             // a user or a number
	From         string `json:"from,omitempty"` // a user, a number, or a name of up to 11 characters
	Text         string `json:"text"`
	ValidSeconds int64  `json:"valid_seconds,omitempty"` // 0: seven days
}

// ListSMS returns the short messages that wait, and the latest others.
func (c *Client) ListSMS(ctx context.Context, q SMSQuery) (SMSPage, error) {
	v := url.Values{"user": {q.User}, "waiting": {strconv.FormatBool(q.Waiting)}, "after": {q.After}}
	if q.Limit != 0 {
		v.Set("limit", strconv.Itoa(q.Limit))
	}
	return get[SMSPage](ctx, c, PathSMS, v)
}

// SendSMS stores a text for delivery, and returns its first part.
func (c *Client) SendSMS(ctx context.Context, text NewSMS) (SMS, error) {
	return post[SMS](ctx, c, http.MethodPost, PathSMS, text)
}

// SMSCancellation is the result of CancelSMS.
type SMSCancellation struct {
	ID    uint64 `json:"id"`
	Parts int    `json:"parts"` // that were still waiting
}

// CancelSMS ends a waiting message, and the other waiting parts of its text.
func (c *Client) CancelSMS(ctx context.Context, id uint64) (SMSCancellation, error) {
	resp, err := c.call(ctx, http.MethodDelete, PathSMS, url.Values{"id": {strconv.FormatUint(id, 10)}}, nil)
	if err != nil {
		return SMSCancellation{}, err
	}
	return decode[SMSCancellation](resp)
}
