package api

import (
	"context"
	"net/http"
	"time"
)

// PathCallbacks is that of the callbacks after emergency calls. DELETE a CallbackEnd.
const PathCallbacks = "/v1/emergency/callbacks"

// Callback says that a trunk's call to a number rings a caller first, whose emergency call has shown it.
type Callback struct {
	Number string    `json:"number"`
	Caller string    `json:"caller"`        // an identity, or a number at PBX
	PBX    string    `json:"pbx,omitempty"` // the trunk that the emergency call came from
	Until  time.Time `json:"until"`
}

// String says it in one line, without the time.
func (c Callback) String() string {
	caller := c.Caller
	if c.PBX != "" {
		caller += " at trunk " + c.PBX
	}
	return "calls to " + c.Number + " ring " + caller + " first"
}

// CallbackEnd returns a number to its routes.
type CallbackEnd struct {
	Number string `json:"number"`
}

// EndCallback ends the callbacks of a number. It is NotFound if there is none.
func (c *Client) EndCallback(ctx context.Context, end CallbackEnd) (DialPlanResult, error) {
	return post[DialPlanResult](ctx, c, http.MethodDelete, PathCallbacks, end)
}
