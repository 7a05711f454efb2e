package gateway

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"bellwether/cscf/cx"
	"bellwether/cscf/cx/client"
	"bellwether/cscf/diameter"
	"bellwether/cscf/hss"
	"bellwether/cscf/role"
)

// maxQueries bounds the queries of a process in progress. A link runs 256 calls at a
// time, and a slow HSS must leave room for the commits of local subscribers.
const maxQueries = 128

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
	for {
		answer, err := env.Query(ctx, env.State().DiameterGroup().ID, request)
		if err == nil {
			return diameter.Parse(answer)
		}
		if !sleep(ctx, leaseInterval) {
			return nil, fmt.Errorf("reach the cluster's Diameter node: %w", err)
		}
	}
}

// respond implements role.Responder for the I-CSCF. A query is an encoded request for
// the HSS, a probe or a de-registration. The caller repeats a query that fails, so a
// failure of the HSS is an answer.
func (g *Gateway) respond(query []byte) ([]byte, error) {
	node := g.node.Load()
	if args, ok := bytes.CutPrefix(query, []byte("deregister ")); ok && node != nil {
		return g.deregister(string(args))
	}
	switch {
	case len(g.hssPeers) == 0:
		return nil, errors.New("diameter.peers of this node lists no HSS")
	case node == nil || g.active.Load() == nil:
		return nil, role.ErrNotServing
	}
	if identities, ok := bytes.CutPrefix(query, []byte("probe ")); ok {
		return g.probe(node, string(identities))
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

// deregister answers the query "deregister rejected|deactivated IMPI" for a user of another
// core: "true", or "false" if this process has no connection to the user's S-CSCF.
func (g *Gateway) deregister(args string) ([]byte, error) {
	event, impi, _ := strings.Cut(args, " ")
	reason := cx.PermanentTermination
	if event == "deactivated" {
		reason = cx.ServerChange
	}
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	sent, err := g.server.Load().Deregister(ctx, impi, reason)
	return strconv.AppendBool(nil, sent), err
}
