package consensus

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"

	"bellwether/controller/consensus/unary"
	"bellwether/controller/mesh"
)

// unaryProtocol carries the frequent requests to Mux: leases, reservations and proposals.
const unaryProtocol = "bw-unary/1"

// client holds the connections for one class of requests.
type client struct {
	*http.Client
	unaryConns int      // at most, to one member
	unary      sync.Map // *unary.Client by member
}

// unaryPeer returns the connections of cl to a member, or nil for any other node.
func (c *Controller) unaryPeer(cl *client, node string) *unary.Client {
	if !c.known.Has(node) {
		return nil
	}
	peer, ok := cl.unary.Load(node)
	if !ok {
		peer, _ = cl.unary.LoadOrStore(node, unary.NewClient(c.ctx, cl.unaryConns, func(ctx context.Context) (net.Conn, error) {
			return c.dial(ctx, node, unaryProtocol)
		}))
	}
	return peer.(*unary.Client)
}

// serveUnary accepts connections until the controller closes.
func (c *Controller) serveUnary(l net.Listener) {
	defer context.AfterFunc(c.ctx, func() { _ = l.Close() })()
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		go unary.Serve(context.WithValue(c.ctx, peerKey{}, mesh.PeerNode(conn)), conn, c.mux)
	}
}

// call is askBy for an idempotent request whose handler bounds its own time.
func (c *Controller) call(ctx context.Context, cl *client, node, path string, body []byte, into any) error {
	peer := c.unaryPeer(cl, node)
	if peer == nil || c.cfg.cut != nil && c.cfg.cut(node) {
		return c.askBy(ctx, cl, node, path, body, into) // which has the error
	}
	status, reply, err := peer.Post(ctx, path, body)
	switch {
	case err == nil && status != http.StatusOK:
		return refusal(node, path, status, reply)
	case err == nil:
		err = replyMode.Unmarshal(reply, into)
	}
	if err != nil {
		return fmt.Errorf("ask controller %s: %w", node, err)
	}
	return nil
}

// CallLeader is a cheaper AskLeader for an idempotent request. The request's context at
// the leader does not end with ctx, so the handler has to bound its own time.
func (c *Controller) CallLeader(ctx context.Context, path string, request, reply any) error {
	return c.askLeader(ctx, request, func(ctx context.Context, leader string, body []byte) error {
		return c.call(ctx, c.urgent, leader, path, body, reply)
	})
}
