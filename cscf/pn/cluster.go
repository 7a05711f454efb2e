package pn

import (
	"crypto/rand"
	"slices"

	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/transport"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
)

// gateways returns the flows to those that are up, this PN's own first. A request that has come
// from the cluster has none.
func (p *PN) gateways(m *sipmsg.Message) []flowtoken.Token {
	if cameFromCluster(m) || m.Method() != "INVITE" && m.Method() != "MESSAGE" {
		return nil
	}
	return p.Directory.GatewaysUp()
}

// phonesInCluster returns the way to a user's phones in the cluster; nil if there is none.
func (p *PN) phonesInCluster(m *sipmsg.Message, uri string) [][]hop {
	flows := p.gateways(m)
	if len(flows) == 0 || m.Secure() {
		return nil
	}
	m.Remove(sipmsg.PServedUser) // it would open the cluster's dial plan
	return [][]hop{{{uri, flows[0]}}}
}

// keepClusterRoute notes the cluster's part of a request's Route, which has some tokens.
func keepClusterRoute(m *sipmsg.Message, tokens []string) {
	if len(tokens) == 2 {
		private.AddClusterRoute(m, flowtoken.WithClusterRoute(tokens, slices.Collect(m.Elements(sipmsg.Route)))[2:])
	}
}

// fromCluster routes an initial request of the gateway, whose sender the cluster has authenticated,
// and reports whether the request is one.
func (p *PN) fromCluster(j *job, m *sipmsg.Message) bool {
	switch {
	case !transport.IsCluster(j.r.From.Flow) || m.ToTag() != "":
		return false
	case p.Directory.Gateways() == nil:
		p.refuse(j, 404)
	default:
		byURI := func() {
			p.setStage(m, afterCluster)
			p.route(j, m)
		}
		if !p.replaces(j, m, m.URIIn(sipmsg.PAssertedIdentity), byURI) {
			byURI()
		}
	}
	return true
}

// Attachment is a transaction layer that exchanges messages with a PN in memory.
type Attachment struct {
	Peer  transaction.Peer // the PN
	pn    *PN
	layer *transaction.Layer
}

// Do runs fn in the layer. It does not block.
func (a *Attachment) Do(fn func(*transaction.Layer)) { a.pn.post(func() { fn(a.layer) }) }

// Callee returns the identity of the ring that has sent a response to an INVITE, or "".
func (a *Attachment) Callee(invite, resp *sipmsg.Message) string { return a.pn.callee(invite, resp) }

// Attach makes a transaction.User the gateway of a cluster's PN.
func (p *PN) Attach(gateway transaction.User) *Attachment {
	p.sipMu.Lock()
	defer p.sipMu.Unlock()
	p.gateway = transaction.New(transaction.Config{
		SentBy: func(transaction.Peer) string { return p.cfg.reached().String() }, Token: rand.Text()[:8], Secret: []byte(rand.Text()), Max: maxTransactions,
	}, gatewayEnv{env{p}}, gateway)
	return &Attachment{corePeer, p, p.gateway}
}

// gatewayEnv is the transaction.Env of an Attachment.
type gatewayEnv struct{ env }

func (e gatewayEnv) Send(_ transaction.Peer, raw []byte) {
	e.inMemory(e.layer, transaction.Peer{Flow: transport.Inner(transport.ClusterConn)}, raw)
}

func (p *PN) toGateway(to transaction.Peer, raw []byte) {
	if p.gateway != nil {
		p.inMemory(p.gateway, corePeer, raw)
	} else {
		p.post(func() { p.layer.Unreachable(to) })
	}
}

// ReasonNoGateway is the phrase of a gateway's 480 while one of its sides does not serve.
const ReasonNoGateway = "Gateway Not Available"
