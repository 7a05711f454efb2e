package api

import (
	"context"
	"net/http"
)

// PathWebCheck takes a POST of a WebCheck, and answers with each WebFinding.
const PathWebCheck = "/v1/webcall/check"

// WebCheck asks the web-call proxies to try what a visitor's call needs.
type WebCheck struct {
	Proxy   string `json:"proxy,omitempty"`    // the only worker to check; "": all, and the first places the calls
	Group   string `json:"group,omitempty"`    // the only agent group to call; "": all
	Echo    string `json:"echo,omitempty"`     // extension or URI that sends the audio back; "": an agent answers
	NoCalls bool   `json:"no_calls,omitempty"` // no agent's phone rings
}

// The results of a WebFinding.
const (
	FindingOK      = "ok"
	FindingWarning = "warning"
	FindingFailed  = "failed"
	FindingSkipped = "skipped" // it was not tried
)

// WebFinding is the result of one part of a WebCheck.
type WebFinding struct {
	Proxy  string `json:"proxy,omitempty"`
	What   string `json:"what"`
	Result string `json:"result"`
	Text   string `json:"text"`
	Do     string `json:"what_to_do,omitempty"`
}

// WebCheckQuery is the member "check" of a query to a proxy's role. The first query with an ID
// starts the check, which runs for as long as the query is repeated. The reply is null, and in the
// end each WebFinding.
type WebCheckQuery struct {
	WebCheck
	ID     string `json:"id"`
	Caller string `json:"caller"` // the proxy that places the calls
}

// CheckWebCalls returns when the check has ended. The end of ctx hangs up its calls.
func (c *Client) CheckWebCalls(ctx context.Context, check WebCheck) ([]WebFinding, error) {
	return post[[]WebFinding](ctx, c, http.MethodPost, PathWebCheck, check)
}
