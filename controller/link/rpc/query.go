package rpc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"bellwether/controller/link"
	"bellwether/cscf/role"
	"bellwether/ha"
)

// ErrNoProcess means that the worker process of a node is not linked to the front that was asked.
var ErrNoProcess = errors.New("its worker process is not linked to this front")

// Undelivered is the error of a query that did not reach the role of a group. Peers know it by its text.
func Undelivered(group uint32, cause error) error {
	return role.DeliveryError{Err: fmt.Errorf("query group %d: %w", group, cause)}
}

// interruptions end a query that may have run.
var interruptions = []error{link.ErrClosed, link.ErrFull, link.ErrBusy, ha.ErrNotServing, role.ErrNotServing, role.ErrMoving}

// CallQuery sends a query over a link, which may be nil. A link carries only the text of an error;
// this is the one place that makes a role.DeliveryError of it again.
func CallQuery(ctx context.Context, c *link.Conn, m QueryMsg) ([]byte, error) {
	if c == nil || closed(c) {
		return nil, Undelivered(m.Group, ErrNoProcess)
	}
	reply, err := c.Call(ctx, Query, Encode(m))
	if err == nil {
		return reply, nil
	}
	remote, _ := errors.AsType[link.RemoteError](err)
	is := func(cause error) bool {
		return errors.Is(err, cause) || strings.HasSuffix(string(remote), cause.Error())
	}
	for _, cause := range []error{ErrNoProcess, role.ErrNotServing} {
		if undelivered := Undelivered(m.Group, cause); is(undelivered) {
			return nil, undelivered
		}
	}
	unsent := errors.Is(err, link.ErrBusy) || errors.Is(err, link.ErrFull)
	if unsent || ctx.Err() != nil || slices.ContainsFunc(interruptions, is) {
		return nil, role.DeliveryError{Err: err, MayHaveRun: !unsent}
	}
	return nil, err
}

func closed(c *link.Conn) bool {
	select {
	case <-c.Done():
		return true
	default:
		return false
	}
}
