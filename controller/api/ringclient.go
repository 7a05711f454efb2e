package api

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"strconv"
)

// The routes of the ring beside a cluster. Without a pn worker they fail with NotFound.
const (
	PathRing         = "/v1/ring"               // a Ring
	PathVirtualNodes = "/v1/ring/virtual-nodes" // ?pn= ; each VirtualNode
	PathRingUser     = "/v1/ring/user"          // ?user= ; a RingUser
	PathRingLeave    = "/v1/ring/leave"         // POST ?pn= (&force=true)
	PathRingPromote  = "/v1/ring/promote"       // POST ?pn=
	PathRingPN       = "/v1/ring/pn"            // POST ?pn= ; PNSettings
)

// Ring is that of RingSource.
func (c *Client) Ring(ctx context.Context) (Ring, error) { return get[Ring](ctx, c, PathRing, nil) }

// VirtualNodes is that of RingSource.
func (c *Client) VirtualNodes(ctx context.Context, pn string) ([]VirtualNode, error) {
	return get[[]VirtualNode](ctx, c, PathVirtualNodes, url.Values{"pn": {pn}})
}

// LookupUser is that of RingSource.
func (c *Client) LookupUser(ctx context.Context, user string) (RingUser, error) {
	return get[RingUser](ctx, c, PathRingUser, url.Values{"user": {user}})
}

// LeaveRing is that of RingSource.
func (c *Client) LeaveRing(ctx context.Context, pn string, force bool) error {
	return c.changeRing(ctx, PathRingLeave, url.Values{"pn": {pn}, "force": {strconv.FormatBool(force)}}, nil)
}

// Promote is that of RingSource.
func (c *Client) Promote(ctx context.Context, pn string) error {
	return c.changeRing(ctx, PathRingPromote, url.Values{"pn": {pn}}, nil)
}

// SetPN is that of PNSetter.
func (c *Client) SetPN(ctx context.Context, pn string, s PNSettings) error {
	body, _ := json.Marshal(s) // its types always encode
	return c.changeRing(ctx, PathRingPN, url.Values{"pn": {pn}}, bytes.NewReader(body))
}

func (c *Client) changeRing(ctx context.Context, path string, q url.Values, body io.Reader) error {
	resp, err := c.call(ctx, http.MethodPost, path, q, body)
	if err != nil {
		return err
	}
	return resp.Body.Close()
}
