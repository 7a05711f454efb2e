package api

import (
	"context"
	"io"
	"net/url"
)

// Do asks for a route that has no method of Client, such as one that only a PN has.
func Do[T any](ctx context.Context, c *Client, method, path string, q url.Values, body io.Reader) (T, error) {
	resp, err := c.call(ctx, method, path, q, body)
	if err != nil {
		var none T
		return none, err
	}
	return decode[T](resp)
}
