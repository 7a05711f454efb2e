package pn

import (
	"bytes"
	"context"
	"crypto/rand"
	"slices"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
	"bellwether/ha/chord"
)

// Beside a cluster, each pn worker has a gateway to the CSCFs. For the ring that is one more phone
// of each user who has none, and the last trunk.
const (
	// clusterConn tells the flow to the gateway from the other flows in memory.
	clusterConn = 2
	// ReasonNoGateway is the phrase of a gateway's 480 while one of its sides does not serve.
	ReasonNoGateway = "Gateway Not Available"

	gatewaysKey    = "gateways"             // shared: the []chord.Peer of the workers
	clusterPlanKey = dialPrefix + "cluster" // shared: a clusterPlan, unless that is zero
	clusterRecord  = "cluster"              // the name of the one record of each
)

// clusterPlan says which of a ring's calls the cluster's dial plan takes.
type clusterPlan struct {
	Calls     bool     `cbor:"1,keyasint,omitempty"`
	Emergency []string `cbor:"2,keyasint,omitempty"` // as they are dialled, if a trunk carries them
	HelpLines []string `cbor:"3,keyasint,omitempty"` // likewise, for dialplan.MatchesAny
}

func isCluster(f sipmsg.Flow) bool { return isMedia(f) && f.Conn == clusterConn }

func (t flowToken) isCluster() bool { return !t.Remote.IsValid() && t.Conn == clusterConn }

// sharedRecord decodes the one record of a key, if it has one.
func sharedRecord[T any](p *PN, key string) (value T) {
	if p.calls != nil {
		for _, r := range p.Shared(key) {
			_ = decoding.Unmarshal(r.Value, &value) // a damaged one says nothing
		}
	}
	return value
}

// gateways returns the flows to those that are up, this PN's own first. A request that has come
// from the cluster has none.
func (p *PN) gateways(m *sipmsg.Message) []flowToken {
	if cameFromCluster(m) || m.Method() != "INVITE" && m.Method() != "MESSAGE" {
		return nil
	}
	return p.gatewaysUp()
}

func (p *PN) gatewaysUp() (flows []flowToken) {
	for _, pn := range sharedRecord[[]chord.Peer](p, gatewaysKey) {
		if t := (flowToken{PN: pn, Transport: sipmsg.UDP, Conn: clusterConn}); pn == p.self {
			flows = slices.Insert(flows, 0, t)
		} else if !p.ring.IsDown(pn) {
			flows = append(flows, t)
		}
	}
	return flows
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

// withCluster says whether the cluster's dial plan is the last step of a decision of the ring's.
func (p *PN) withCluster(st *state.State, d dialplan.Decision, requestURI string) dialplan.Decision {
	plan, identity := sharedRecord[clusterPlan](p, clusterPlanKey), p.identity(requestURI)
	u, _ := sipmsg.ParseURI(requestURI)
	number, ours := countryCode.ReplaceAllString(u.User, "$1"), identity != "" || u.Scheme == "tel"
	switch {
	case d.Local != "" && (dialplan.Exists(st, p.identity(d.Local)) || dialplan.IsRouteGroup(st, p.identity(d.Local))):
	case d.Emergency || plan.Emergency != nil && sipmsg.Emergency(requestURI) || ours && slices.Contains(plan.Emergency, number):
		d.Emergency, d.Cluster = true, plan.Emergency != nil
	default:
		help := d.HelpLine || ours && len(d.Steps) == 0 && dialplan.MatchesAny(plan.HelpLines, number)
		d.Cluster = (plan.Calls || help && plan.Emergency != nil) && (d.Status == 0 || d.Reason == dialplan.ReasonNoRoute)
	}
	if d.Cluster {
		d.Local, d.Status, d.Reason = "", 0, ""
	}
	return d
}

// withClusterRoute returns the two tokens of a route set, and if the second is the gateway's, the entries that follow.
func withClusterRoute(tokens, routeSet []string) []string {
	if !readToken(tokens[1]).isCluster() {
		return tokens
	}
	return slices.Concat(tokens, routeSet[slices.Index(routeSet, tokens[1])+1:])
}

// keepClusterRoute notes the cluster's part of a request's Route, which has some tokens.
func keepClusterRoute(m *sipmsg.Message, tokens []string) {
	if len(tokens) == 2 {
		private.AddClusterRoute(m, withClusterRoute(tokens, slices.Collect(m.Elements(sipmsg.Route)))[2:])
	}
}

// fromCluster routes an initial request of the gateway, whose sender the cluster has authenticated,
// and reports whether the request is one.
func (p *PN) fromCluster(j *job, m *sipmsg.Message) bool {
	switch {
	case !isCluster(j.r.From.Flow) || m.ToTag() != "":
		return false
	case sharedRecord[[]chord.Peer](p, gatewaysKey) == nil:
		p.refuse(j, 404)
	default:
		byURI := func() {
			p.setStage(m, afterCluster)
			p.route(j, m)
		}
		if !p.replaces(j, m, uriIn(m, sipmsg.PAssertedIdentity), byURI) {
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
		SentBy: func(transaction.Peer) string { return p.public.String() }, Token: rand.Text()[:8], Secret: []byte(rand.Text()), Max: maxTransactions,
	}, gatewayEnv{env{p}}, gateway)
	return &Attachment{corePeer, p, p.gateway}
}

// gatewayEnv is the transaction.Env of an Attachment.
type gatewayEnv struct{ env }

func (e gatewayEnv) Send(_ transaction.Peer, raw []byte) {
	e.inMemory(e.layer, transaction.Peer{Flow: inner(clusterConn)}, raw)
}

func (p *PN) toGateway(to transaction.Peer, raw []byte) {
	if p.gateway != nil {
		p.inMemory(p.gateway, corePeer, raw)
	} else {
		p.post(func() { p.layer.Unreachable(to) })
	}
}

// OfferCluster tells the ring of a cluster's gateways and of what its dial plan takes, until ctx
// ends. current is as for Provision; gateways returns the PNs of a state's workers.
func (p *PN) OfferCluster(ctx context.Context, current func() *state.State, gateways func(*state.State) []chord.Peer) {
	var last *state.State
	var due time.Time
	for sleep(ctx, provisionInterval) {
		st := current()
		if st == nil || st == last && time.Now().Before(due) {
			continue
		}
		last, due = st, time.Now().Add(auditRetry)
		changes := changeSet{}
		changes.add(gatewaysKey, clusterRecord, gateways(st))
		changes.add(clusterPlanKey, clusterRecord, p.planOf(st))
		for key, records := range changes {
			if have := p.Shared(key); len(have) == 0 && records[0].Value == nil || len(have) == 1 && bytes.Equal(have[0].Value, records[0].Value) {
				delete(changes, key)
			}
		}
		if len(changes) > 0 {
			_ = p.storePlan(ctx, changes) // it is repeated
		}
	}
}

// planOf returns the clusterPlan of a state, or nil.
func (p *PN) planOf(st *state.State) any {
	calls, sos := dialplan.RingUse(st)
	plan := clusterPlan{Calls: calls}
	if domain := p.cfg.Home.Domain; sos {
		plan.Emergency = slices.DeleteFunc(dialplan.EmergencyForms(st, domain), func(number string) bool { return !dialplan.Emergency(st, "sip:"+number+"@"+domain) })
		plan.HelpLines = dialplan.HelpLineForms(st)
	}
	if !calls && len(plan.Emergency) == 0 {
		return nil
	}
	return plan
}
