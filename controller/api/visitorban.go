package api

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"
)

// VisitorBanTime is how long a visitor is banned by default. The address may be another's later.
const VisitorBanTime = 24 * time.Hour

// BanVisitor bans from web calls and messages the address of a web call in progress, or of a missed
// call. id is the Call-ID of the first, or the id of the second. With lasts 0 the ban has no end.
func (c *Client) BanVisitor(ctx context.Context, id string, lasts time.Duration) (Ban, error) {
	address, err := c.visitorAddress(ctx, id)
	if err != nil {
		return Ban{}, err
	}
	prefix, err := ParsePrefix(address)
	if err != nil {
		return Ban{}, Errorf(Conflict, "the visitor's address is not known, since an earlier version took the call")
	}
	return c.AddBan(ctx, NewBan{Prefix: prefix, Web: true, Seconds: int64(lasts / time.Second), Reason: "web visitor " + id})
}

func (c *Client) visitorAddress(ctx context.Context, id string) (string, error) {
	status, err := c.WebCalls(ctx)
	if err != nil {
		return "", err
	}
	// Each agent who is tried has another Call-ID, which begins like the first.
	base := func(callID string) string { return strings.Split(callID, "-")[0] }
	if i := slices.IndexFunc(status.Calls, func(call WebCall) bool { return base(call.CallID) == base(id) }); i >= 0 {
		return status.Calls[i].Address, nil
	}
	missed, err := c.MissedCall(ctx, base(id)) // the call may just have ended
	if e, ok := errors.AsType[*Error](err); ok && e.Code == NotFound {
		err = Errorf(NotFound, "there is no web call or missed call %.64q", id).Advise("see 'bellwether webcall status' and 'bellwether webcall missed list'")
	}
	return missed.Address, err
}
