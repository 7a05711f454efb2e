package p2p

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/media/mediaserver/kv"
)

// Client reaches the running PN of a directory. It is an api.RingSource and a kv.Store.
type Client struct {
	Dir string

	machine machine.Machine
}

// Socket is the path of the PN's admin socket.
func (c Client) Socket() string { return filepath.Join(c.Dir, socketFile) }

func (c Client) dial(ctx context.Context) (net.Conn, error) {
	conn, err := c.machine.Dial(ctx, net.Dialer{}, "unix", c.Socket())
	if err != nil {
		if _, err := Load(c.Dir); err != nil {
			return nil, err
		}
		how := "bellwether pn run"
		if c.Dir == DefaultDir {
			how = "systemctl start bellwether-pn, or without the package with " + how
		}
		return nil, fmt.Errorf("the PN of %s is not running; start it with %s", c.Dir, how)
	}
	return conn, nil
}

func call[T any](ctx context.Context, c Client, r request) (T, error) {
	body, _ := json.Marshal(r) // its types always encode
	return post[T](ctx, c, "/", bytes.NewReader(body))
}

func post[T any](ctx context.Context, c Client, path string, body io.Reader) (result T, err error) {
	conn, err := c.dial(ctx)
	if err != nil {
		return result, err
	}
	defer func() { _ = conn.Close() }()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://pn"+path, body)
	if err != nil {
		return result, err
	}
	resp, err := (&http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return conn, nil }}).RoundTrip(req)
	if err != nil {
		return result, fmt.Errorf("ask the PN of %s: %w", c.Dir, err)
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(resp.Body)
		return result, errors.New(strings.TrimSpace(string(text)))
	}
	err = json.NewDecoder(resp.Body).Decode(&result)
	return result, err
}

func (c Client) do(ctx context.Context, r request) error {
	_, err := call[any](ctx, c, r)
	return err
}

func ask(op, pn, user string) request {
	return request{RingQuery: api.RingQuery{Op: op, PN: pn, User: user}}
}

// Ring is that of api.RingSource.
func (c Client) Ring(ctx context.Context) (api.Ring, error) {
	return call[api.Ring](ctx, c, ask(api.RingOp, "", ""))
}

// VirtualNodes is that of api.RingSource.
func (c Client) VirtualNodes(ctx context.Context, pn string) ([]api.VirtualNode, error) {
	return call[[]api.VirtualNode](ctx, c, ask(api.VirtualNodesOp, pn, ""))
}

// LookupUser is that of api.RingSource.
func (c Client) LookupUser(ctx context.Context, user string) (api.RingUser, error) {
	return call[api.RingUser](ctx, c, ask(api.LookupOp, "", user))
}

// LeaveRing is that of api.RingSource.
func (c Client) LeaveRing(ctx context.Context, pn string, force bool) error {
	return c.do(ctx, request{RingQuery: api.RingQuery{Op: api.LeaveOp, PN: pn, Force: force}})
}

// Promote is that of api.RingSource.
func (c Client) Promote(ctx context.Context, pn string) error {
	return c.do(ctx, ask(api.PromoteOp, pn, ""))
}

// SetPassword is pn.PN.SetPassword.
func (c Client) SetPassword(ctx context.Context, user, password string) (api.RingUser, error) {
	r := ask(addOp, "", user)
	r.Password = password
	return call[api.RingUser](ctx, c, r)
}

// Remove is pn.PN.Remove.
func (c Client) Remove(ctx context.Context, user string, force bool) (api.RingUser, error) {
	return call[api.RingUser](ctx, c, request{RingQuery: api.RingQuery{Op: removeOp, User: user, Force: force}})
}

// Subscribers is pn.PN.Subscribers.
func (c Client) Subscribers(ctx context.Context) ([]string, error) {
	return call[[]string](ctx, c, ask(listOp, "", ""))
}

// Forget is pn.PN.Forget.
func (c Client) Forget(ctx context.Context, pn string) error { return c.do(ctx, ask(forgetOp, pn, "")) }

// Token returns what lets a machine join the ring.
func (c Client) Token(ctx context.Context) (string, error) {
	return call[string](ctx, c, ask(tokenOp, "", ""))
}

// Domain returns the ring's SIP domain.
func (c Client) Domain(ctx context.Context) (string, error) {
	return call[string](ctx, c, ask(domainOp, "", ""))
}

// Get is that of kv.Store.
func (c Client) Get(ctx context.Context, key string) ([]kv.Record, error) {
	return call[[]kv.Record](ctx, c, request{RingQuery: api.RingQuery{Op: getOp}, Key: key})
}

// Put is that of kv.Store.
func (c Client) Put(ctx context.Context, key string, records ...kv.Record) error {
	return c.do(ctx, request{RingQuery: api.RingQuery{Op: putOp}, Key: key, Records: records})
}
