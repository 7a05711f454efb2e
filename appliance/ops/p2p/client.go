package p2p

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"

	"bellwether/controller/api"
	"bellwether/controller/machine"
	"bellwether/controller/provisioning"
	"bellwether/cscf/pn/directory"
)

// Client reaches the running PN of a directory. It is an api.RingSource and a kv.Store.
type Client struct {
	Dir string

	Machine machine.Machine // opens the socket
}

// Socket is the path of the PN's admin socket.
func (c Client) Socket() string { return filepath.Join(c.Dir, socketFile) }

func (c Client) dial(ctx context.Context) (net.Conn, error) {
	conn, err := c.Machine.Dial(ctx, net.Dialer{}, "unix", c.Socket())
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

// send makes one request of the admin API. It returns the errors of dial as they are.
func send[T any](ctx context.Context, c Client, method, path string, q url.Values, body io.Reader) (result T, err error) {
	conn, err := c.dial(ctx)
	if err != nil {
		return result, err
	}
	defer func() { _ = conn.Close() }()
	client := api.Over(c.Socket(), func(context.Context) (net.Conn, error) { return conn, nil })
	defer client.Close()
	return api.Do[T](ctx, client, method, path, q, body)
}

func post[T any](ctx context.Context, c Client, path string, q url.Values, request any) (T, error) {
	body, _ := json.Marshal(request) // its types always encode
	return send[T](ctx, c, http.MethodPost, path, q, bytes.NewReader(body))
}

func (r route[Q, R]) call(ctx context.Context, c Client, q Q) (R, error) {
	return post[R](ctx, c, string(r), nil, q)
}

// do is call without the answer.
func (r route[Q, R]) do(ctx context.Context, c Client, q Q) error {
	_, err := r.call(ctx, c, q)
	return err
}

// Ring is that of api.RingSource.
func (c Client) Ring(ctx context.Context) (api.Ring, error) {
	return send[api.Ring](ctx, c, http.MethodGet, api.PathRing, nil, nil)
}

// VirtualNodes is that of api.RingSource.
func (c Client) VirtualNodes(ctx context.Context, pn string) ([]api.VirtualNode, error) {
	return send[[]api.VirtualNode](ctx, c, http.MethodGet, api.PathVirtualNodes, url.Values{"pn": {pn}}, nil)
}

// LookupUser is that of api.RingSource.
func (c Client) LookupUser(ctx context.Context, user string) (api.RingUser, error) {
	if user == "" { // the route would ask for its parameter
		return api.RingUser{}, fmt.Errorf("%q %w of the ring", user, directory.ErrNoUser)
	}
	return send[api.RingUser](ctx, c, http.MethodGet, api.PathRingUser, url.Values{"user": {user}}, nil)
}

// LeaveRing is that of api.RingSource.
func (c Client) LeaveRing(ctx context.Context, pn string, force bool) error {
	_, err := send[none](ctx, c, http.MethodPost, api.PathRingLeave, url.Values{"pn": {pn}, "force": {strconv.FormatBool(force)}}, nil)
	return err
}

// Promote is that of api.RingSource.
func (c Client) Promote(ctx context.Context, pn string) error {
	_, err := send[none](ctx, c, http.MethodPost, api.PathRingPromote, url.Values{"pn": {pn}}, nil)
	return err
}

// SetPN is that of api.PNSetter.
func (c Client) SetPN(ctx context.Context, pn string, s api.PNSettings) error {
	_, err := post[none](ctx, c, api.PathRingPN, url.Values{"pn": {pn}}, s)
	return err
}

// SetPassword adds a subscriber or changes its password, and returns the user as before.
func (c Client) SetPassword(ctx context.Context, user, password string) (api.RingUser, error) {
	u, err := c.LookupUser(ctx, user)
	if err != nil {
		return u, err
	}
	impi := strings.TrimPrefix(u.AOR, "sip:")
	s := api.NewSubscriber{IMPI: impi, Realm: provisioning.RealmOf(impi), Identities: []api.Identity{{URI: u.AOR}}}
	provisioning.Algorithms{}.SetPassword(&s, password)
	client, err := c.Admin(ctx)
	if err != nil {
		return u, err
	}
	defer client.Close()
	return u, client.AddSubscriber(ctx, s, true)
}

// Forget is pn.PN.Forget.
func (c Client) Forget(ctx context.Context, pn string) error {
	return forgetRoute.do(ctx, c, forgetRequest{pn})
}

// Domain returns the ring's SIP domain.
func (c Client) Domain(ctx context.Context) (string, error) { return domainRoute.call(ctx, c, none{}) }
