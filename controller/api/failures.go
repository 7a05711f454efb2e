package api

import (
	"context"
	"net/url"
	"strconv"
	"time"
)

// Failure is a phone's request that a P-CSCF answered with an error.
type Failure struct {
	ID     string    `json:"id"`
	At     time.Time `json:"at"` // of the response
	CallID string    `json:"call_id"`
	Method string    `json:"method"`
	From   string    `json:"from"`   // URI of the From header
	To     string    `json:"to"`     // URI of the To header
	Source string    `json:"source"` // address of the phone
	Status int       `json:"status"`
	Reason string    `json:"reason"` // phrase of the response
	// Code is overload, timeout, no_answer, unreachable, no_route, callee, trunk, rejected or relayed.
	Code  string `json:"code"`
	Cause string `json:"cause"` // the same for an operator
	// Hops are the workers from the P-CSCF to the origin of the response.
	Hops []FailureHop `json:"hops"`
	// Peer is the worker or address beyond the last hop that sent the response or failed to.
	Peer string `json:"peer,omitempty"`
}

// FailureHop is a worker that sent an error response upstream.
type FailureHop struct {
	Worker string `json:"worker"`
	Kind   string `json:"kind"`
	Status int    `json:"status"`
}

// FailureQuery asks for the requests that Traffic.Failures counts.
type FailureQuery struct {
	// Refused asks for the other errors instead: 380, 4xx and 6xx, without 401, 408, 487,
	// and 407 except to a BYE.
	Refused bool
	Match   string // part of From, To, Call-ID, method or status
	After   string // Next of the previous page
	Limit   int
}

// FailurePage is a part of the failures that the nodes still hold, the newest first.
type FailurePage struct {
	Failures []Failure `json:"failures"`
	Next     string    `json:"next,omitempty"`   // names the next page; "": there is none
	Silent   int       `json:"silent,omitempty"` // nodes that did not answer, or are too old to
}

// Failures returns a page of failed or refused requests.
func (c *Client) Failures(ctx context.Context, q FailureQuery) (FailurePage, error) {
	v := url.Values{"refused": {strconv.FormatBool(q.Refused)}, "match": {q.Match}, "after": {q.After}}
	if q.Limit > 0 {
		v.Set("limit", strconv.Itoa(q.Limit))
	}
	return get[FailurePage](ctx, c, PathFailures, v)
}
