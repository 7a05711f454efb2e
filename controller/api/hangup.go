package api

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
)

// PathHangUp takes POST of a HangUp, and returns a HangUpResult.
const PathHangUp = "/v1/calls/hangup"

// HangUp selects calls by one of CallID, User and Trunk.
type HangUp struct {
	CallID string `json:"call_id,omitempty"`
	User   string `json:"user,omitempty"`
	Trunk  string `json:"trunk,omitempty"`
	Force  bool   `json:"force,omitempty"` // with CallID: also if it is an emergency call
}

// Validate returns an Error with the code Invalid, or nil.
func (h HangUp) Validate() error {
	switch all := h.CallID + h.User + h.Trunk; {
	case all == "" || all != h.CallID && all != h.User && all != h.Trunk:
		return Errorf(Invalid, "give one Call-ID, one user or one trunk")
	case h.Force && h.CallID == "":
		return Errorf(Invalid, "an emergency call is ended only by its Call-ID, so force needs one")
	}
	return nil
}

// HangUpResult has Call-IDs.
type HangUpResult struct {
	Ended     []string `json:"ended"`
	Emergency []string `json:"emergency"` // emergency calls, which go on
}

// String describes the result.
func (r HangUpResult) String() string {
	text := fmt.Sprint("ended calls: ", len(r.Ended))
	if len(r.Emergency) > 0 {
		text += "; emergency calls go on: " + strings.Join(r.Emergency, ", ")
	}
	return text
}

// HangUp ends ringing and established calls for both parties.
func (c *Client) HangUp(ctx context.Context, h HangUp) (HangUpResult, error) {
	return post[HangUpResult](ctx, c, http.MethodPost, PathHangUp, h)
}

// Unlimited is the word for no limit in a CallerChange.
const Unlimited = "unlimited"

// LimitText writes a limit of a Caller.
func LimitText(limit int) string {
	if limit == 0 {
		return Unlimited
	}
	return strconv.Itoa(limit)
}
