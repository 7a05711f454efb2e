package gateway

import (
	"context"
	"errors"
	"fmt"

	"bellwether/cscf/cx"
	"bellwether/cscf/cx/client"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
	"bellwether/cscf/role"
	"bellwether/cscf/service"
)

// maxQueries bounds the queries of a process in progress. A link runs 256 calls at a
// time, and a slow HSS must leave room for the commits of local subscribers.
const maxQueries = 128

// RequestQuery carries a Diameter request for the HSS. A failure of the HSS is an answer.
var RequestQuery = role.Query[[]byte, []byte]{Name: "diameter", Encoding: role.BareBytes, Idempotent: true}

// HSS returns the HSS of a role: the embedded one, unless a peer is an HSS.
func (g *Gateway) HSS(env role.Env) hss.HSS {
	if len(g.hssPeers) == 0 {
		return g.embedded(env)
	}
	return g.newClient(env)
}

func (g *Gateway) embedded(env role.Env) *hss.Embedded {
	cfg := g.cfg.Embedded
	cfg.State, cfg.Propose = env.State, env.Propose
	return hss.NewEmbedded(cfg)
}

func (g *Gateway) newClient(env role.Env) *client.Client {
	return client.New(client.Config{
		Route: g.route, ServerName: g.cfg.ServerName, Domain: g.cfg.Embedded.Realm, Env: env, Local: g.embedded(env), Log: env.Log,
		Exchange: func(ctx context.Context, callID string, m *diameter.Message) (*diameter.Message, error) {
			traceAnswer := traceRequest(env.Trace, env.State(), env.Group.Serving, callID, m)
			answer, err := g.query(ctx, env, m.Encode())
			traceAnswer(answer)
			return answer, err
		},
	})
}

// query hands a request to the process that holds the connections, across a failover.
func (g *Gateway) query(ctx context.Context, env role.Env, request []byte) (*diameter.Message, error) {
	select {
	case g.queries <- struct{}{}:
		defer func() { <-g.queries }()
	case <-ctx.Done():
		return nil, fmt.Errorf("queue a request for the HSS: %w", ctx.Err())
	}
	diameterGroup := func(ctx context.Context, query []byte) ([]byte, error) {
		return env.Query(ctx, env.State().DiameterGroup().ID, query)
	}
	answer, err := role.Ask(ctx, diameterGroup, RequestQuery, request)
	if err != nil {
		return nil, fmt.Errorf("reach the cluster's Diameter node: %w", err)
	}
	return diameter.Parse(answer)
}

// activeNode returns the Diameter node while this process holds the connections to the HSS.
func (g *Gateway) activeNode() (*diameter.Node, error) {
	node := g.node.Load()
	switch {
	case len(g.hssPeers) == 0:
		return nil, errors.New("diameter.peers of this node lists no HSS")
	case node == nil || g.active.Load() == nil:
		return nil, role.ErrNotServing
	}
	return node, nil
}

// forward answers RequestQuery.
func (g *Gateway) forward(_ context.Context, query []byte) ([]byte, error) {
	node, err := g.activeNode()
	if err != nil {
		return nil, err
	}
	m, err := diameter.Parse(query)
	if err != nil {
		return nil, fmt.Errorf("read a query: %w", err)
	}
	answer := g.duplicates.Answer(m, func() *diameter.Message {
		ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
		defer cancel()
		answer, err := node.Request(ctx, g.hssPeers, m)
		if err != nil {
			return cx.Answer(g.route.From, m, diameter.UnableToDeliver, diameter.ErrorMessage.Text(err.Error()))
		}
		return answer
	})
	if g.active.Load() == nil { // the request may have failed for that reason
		return nil, role.ErrNotServing
	}
	return answer, nil
}

func (g *Gateway) deregister(_ context.Context, d service.Deregistration) (sent bool, _ error) {
	if g.node.Load() == nil {
		return false, role.ErrNotServing
	}
	reason := cx.PermanentTermination
	if d.Event == "deactivated" {
		reason = cx.ServerChange
	}
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	return g.server.Load().Deregister(ctx, d.IMPI, reason)
}
