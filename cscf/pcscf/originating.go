package pcscf

import (
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/alg"
	"bellwether/cscf/hss"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/routing/nexthop"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/service/remotecontrol"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// fromPhone handles a request of a phone other than REGISTER (TS 24.229
// §5.2.6.3, §5.2.7.2).
func (c *CSCF) fromPhone(r *transaction.Request) {
	if r.From.Flow.Protected() {
		c.sas.use(r.From.Flow, time.Now())
	}
	if r.Message.ToTag() != "" {
		c.insideDialog(r, !r.Recovered())
		return
	}
	flow, claim := r.From.Flow, c.home.Claim(c.core.State(), r.Message)
	b, as := c.table.sender(flow, claim.Identities, time.Now())
	if was := c.recordedSender(r); was != nil {
		b, as = was, was.preferred(claim)
	}
	switch {
	case b != nil && (r.Recovered() || c.owns(b, claim)):
		c.originate(r, b, as, true, false)
	case b != nil && c.followsRefer(r.Message, b):
		c.originate(r, b, as, true, true)
	case r.Recovered():
		c.refuse(r, 403)
	case claim.DigestUser != "" && c.referrals.Expected(time.Now()):
		own := home.Claim{Identities: []string{claim.DigestUser}}
		c.authenticate(r, own.User(), func(a hss.MultimediaAuthAnswer) { c.authenticated(r, own, a, true) })
	default:
		if b != nil {
			from, _ := r.Message.From()
			c.noteRefusal(b.AOR, "its From, %.128q, is neither an identity of the subscriber nor anonymous", from.URI)
		}
		if claim.Foreign {
			c.refuse(r, 403)
			return
		}
		c.authenticate(r, claim.User(), func(a hss.MultimediaAuthAnswer) { c.authenticated(r, claim, a, false) })
	}
}

// recordedSender returns the binding that a predecessor has named in the Record-Route of a phone's
// INVITE, or nil. The call's media session is that binding's, whatever the phone has registered since.
func (c *CSCF) recordedSender(r *transaction.Request) *binding {
	sent := r.RecoveredBranch().Message
	if sent == nil {
		return nil
	}
	for v := range sent.Elements(sipmsg.RecordRoute) {
		a, _ := sipmsg.ParseNameAddr(v)
		if own, ok := c.mine(a.URI); ok {
			return c.table.binding(own.Binding)
		}
	}
	return nil
}

// preferred returns the first identity of a claim that a binding may use, or else its default.
func (b *binding) preferred(claim home.Claim) identity {
	for _, aor := range claim.Identities {
		if id, ok := b.asserted(aor); ok {
			return id
		}
	}
	return b.Identities[0]
}

// owns reports whether the From of a request is anonymous, or an identity of the
// subscriber of a binding.
func (c *CSCF) owns(b *binding, claim home.Claim) bool {
	if _, asserted := b.asserted(claim.From); asserted || claim.Anonymous || claim.From == b.AOR {
		return true
	}
	st := c.core.State()
	own, _ := st.SubscriptionByIdentity(b.AOR)
	claimed, ok := st.SubscriptionByIdentity(claim.From)
	return ok && claimed.IMPI == own.IMPI
}

// authenticated handles an initial request with the right answer to a challenge. With wrongFrom it has to follow a REFER.
func (c *CSCF) authenticated(r *transaction.Request, claim home.Claim, a hss.MultimediaAuthAnswer, wrongFrom bool) {
	b, matches := c.table.phone(claim.User(), r.Message, time.Now())
	if wrongFrom && (b == nil || !c.followsRefer(r.Message, b)) {
		c.refuse(r, 403)
		return
	}
	if c.dialsEmergency(r.Message) {
		if c.recordOwnRefusal(r, claim.User()); b == nil {
			b = c.emergencyBinding(r, claim.User())
		}
	}
	if g, ok := c.core.State().Assignment(state.PCSCF, claim.User()); b == nil && ok && g != c.cfg.Group && slices.Index(claim.Identities, claim.User()) == 0 {
		// The user has just registered, and the front has yet to learn where. The phone sends the request again.
		r.Layer().Env().After(stateLag, func() { c.challenge(r, a, true) })
		return
	}
	if b == nil {
		c.noteRefusal(claim.User(), "it sent a %.20q without being registered", r.Message.Method())
		c.table.refused.Add(1)
		r.ReplyStateless(403, "Not Registered", nil)
		return
	}
	if matches {
		b = c.table.bind(b, r.From.Flow)
	}
	c.originate(r, b, b.preferred(claim), matches, wrongFrom)
}

// originate sends an initial request on as that of a binding's user. registered tells
// that the sender is the binding's phone; a dialog then stays on the registered flow. wrongFrom
// has From replaced by that identity.
func (c *CSCF) originate(r *transaction.Request, b *binding, as identity, registered, wrongFrom bool) {
	if c.refusesOutside(r, b) {
		return
	}
	m, flow := r.Message.Clone(), r.From.Flow
	c.cleanRequestOf(b, m)
	m.Add(sipmsg.PAssertedIdentity, "<"+as.URI+">")
	if !c.cfg.WithoutIMSHeaders {
		c.addChargingVector(m, b, flow)
	}
	c.resolveTarget(m)
	c.enforceRoute(m, b)
	path := c.path(b.ID, b.Phone, b.Flow)
	if dialogForming(m.Method()) {
		sips := sipmsg.IsSIPS(m.RequestURI())
		if !registered || sips && !b.Flow.Transport.Secure() {
			b = c.table.dialogBinding(b, m, flow, time.Now())
		}
		m.Push(sipmsg.RecordRoute, c.recordRoute(b, sips))
		c.table.talks(b.ID)
	}
	if wrongFrom {
		home.CorrectFrom(m, as.URI)
		home.RecordFrom(m)
	}
	c.follow(r, b)
	c.forwardFromPhone(r, m, b, path)
}

// cleanRequestOf is cleanRequestFromPhone that also removes the user's credentials.
func (c *CSCF) cleanRequestOf(b *binding, m *sipmsg.Message) {
	cleanRequestFromPhone(m)
	stripRemoteControl(b, m)
	for _, h := range [...]sipmsg.Header{sipmsg.ProxyAuthorization, sipmsg.Authorization} {
		if _, ok := m.Value(h); ok {
			withoutRealm(m, h, c.realm(b.AOR))
		}
	}
}

// resolveTarget writes an alias or a local number in the Request-URI as the core knows it.
func (c *CSCF) resolveTarget(m *sipmsg.Message) {
	if target := c.home.Target(c.core.State(), m.RequestURI()); target != m.RequestURI() {
		m.SetRequestURI(target)
	}
}

// insideDialog handles a phone's request inside a dialog. With ask, a flow that is not
// known as the phone's may turn out to be.
func (c *CSCF) insideDialog(r *transaction.Request, ask bool) {
	m, env := r.Message.Clone(), r.Layer().Env()
	switch b, refused := c.dialogFromPhone(m, r.From, nil); {
	case refused == 0:
		c.follow(r, c.table.latest(b))
		c.forwardFromPhone(r, m, b, "")
	case b != nil && ask && c.askSuccessor(b, func() { env.Post(func() { c.insideDialog(r, false) }) }):
	case refused == 407 && !r.Recovered():
		c.authenticate(r, b.AOR, func(hss.MultimediaAuthAnswer) {
			m := r.Message.Clone()
			if _, refused := c.dialogFromPhone(m, r.From, func(*binding, sipmsg.Flow) bool { return true }); refused != 0 {
				c.refuse(r, refused)
				return
			}
			c.follow(r, c.table.bind(b, r.From.Flow))
			c.forwardFromPhone(r, m, b, "")
		})
	default:
		if refused == 403 && !r.Recovered() {
			c.noteRefusal(c.sender(r.Message), "its %.20q does not follow the route set (Record-Route) of a dialog", r.Message.Method())
		}
		c.refuse(r, refused)
	}
}

// follow has the responses to a request over a phone's connection go to where
// the phone is registered by then: its connection may break (RFC 5626 §4.5).
func (c *CSCF) follow(r *transaction.Request, b *binding) {
	if r.From.Flow.Protected() {
		c.followSet(r, b)
	}
	c.outlastConnection(r, b)
	if b.Flow != r.From.Flow && !r.Recovered() || !b.Flow.Transport.Reliable() {
		return
	}
	came := r.From.Flow
	r.Follow(func(p transaction.Peer) transaction.Peer {
		c.askSuccessor(b, nil)
		if now := c.table.latest(b); now.Flow != came && now.Flow.Transport == p.Flow.Transport {
			p.Flow = now.Flow
		}
		return p
	})
}

// refuse answers a phone that may not do that, and keeps nothing. What a
// predecessor let in goes on where that has sent it, and nowhere else.
func (c *CSCF) refuse(r *transaction.Request, status int) {
	if r.Recovered() {
		if b := c.requester(r.Message); b != nil { // its connection for large requests is forgotten
			c.outlastConnection(r, b)
		}
		m := r.Message.Clone()
		cleanRequestFromPhone(m)
		remotecontrol.Strip(m)
		m.Remove(sipmsg.Route)
		c.forwardFromPhone(r, m, nil, "")
		return
	}
	c.table.refused.Add(1)
	r.ReplyStateless(status, "", nil)
}

// stateWithin is how long our copy of the cluster state may not know yet where a
// phone has registered.
const stateWithin = 10 * time.Second

// serviceRoute is a phone's way to the S-CSCF of its user: the stored one, unless
// the user has moved to another S-CSCF since, with another phone.
func (c *CSCF) serviceRoute(b *binding) []string {
	if len(b.ServiceRoute) == 0 || time.Since(b.Since) < stateWithin {
		return b.ServiceRoute
	}
	st := c.core.State()
	user, _ := st.SubscriptionByIdentity(b.AOR)
	g, assigned := st.Assignment(state.SCSCF, user.IMPI)
	at, found := st.RouteAddr(g)
	stored, err := sipmsg.ParseNameAddr(b.ServiceRoute[0])
	was, ours := c.tokenIn(stored)
	if err != nil || !assigned || !found || !ours || was.Mode != token.Orig || was.Group == g {
		return b.ServiceRoute
	}
	return []string{"<sip:" + c.cfg.Sealer.Seal(token.Token{Mode: token.Orig, Group: g, Binding: was.Binding}) + "@" + at.String() + ";lr>"}
}

// enforceRoute makes the Route the Service-Route, whatever the phone wrote
// (TS 24.229 §5.2.6.3.3).
func (c *CSCF) enforceRoute(m *sipmsg.Message, b *binding) {
	routes := slices.Collect(m.Elements(sipmsg.Route))
	for len(routes) > 0 { // entries that led to us
		a, err := sipmsg.ParseNameAddr(routes[0])
		if err != nil {
			break
		}
		if _, mine := c.mine(a.URI); !mine && !c.entry(a.URI) {
			break
		}
		routes = routes[1:]
	}
	if len(routes) > 0 && !slices.EqualFunc(routes, b.ServiceRoute, sameHop) {
		c.table.overwritten.Add(1)
	}
	m.Remove(sipmsg.Route)
	if way := c.serviceRoute(b); len(way) > 0 {
		m.Add(sipmsg.Route, strings.Join(way, ", "))
	}
}

// dialogFromPhone prepares a request inside a dialog, or the ACK of a 2xx:
// its route set must lead through us, by a token of the phone's own, and then
// on to an S-CSCF, which knows whether there is such a dialog and is told whose
// phone it is, so that it knows whether it is in it. refused is the status to
// answer, 0 for none and 407 for a flow that is not the user's, unless accept, which
// may be nil, is true for it; b is the binding that the token names, if any.
func (c *CSCF) dialogFromPhone(m *sipmsg.Message, from transaction.Peer, accept func(*binding, sipmsg.Flow) bool) (b *binding, refused int) {
	top, _ := m.TopRoute()
	home.CorrectFromByRoute(m)
	own, ok := c.popOwn(m)
	if !ok || sipmsg.IsSIPS(top.URI) && !from.Flow.Transport.Secure() {
		return nil, 403
	}
	b = c.table.binding(own.Binding)
	switch {
	case b == nil && c.table.known(from.Flow, time.Now()):
		return nil, 481 // its phone, and all its dialogs, are forgotten
	case b == nil:
		return nil, 403
	}
	next, ok := c.nextToken(m)
	if g, known := c.core.State().Group(next.Group); !ok || next.Mode != token.Dialog || !known || g.Kind != state.SCSCF {
		return b, 403 // no phone may skip the S-CSCF, or begin a dialog in its middle
	}
	if owner := c.table.owner(from.Flow, b); owner != nil {
		c.table.retarget(b, owner, m, time.Now())
	} else if accept == nil || !accept(b, from.Flow) {
		return b, 407
	}
	c.cleanRequestOf(b, m)
	m.Add(sipmsg.PAssertedIdentity, "<"+b.Identities[0].URI+">")
	return b, 0
}

// popOwn removes the Route entries that led here: those of the phone's
// outbound proxy, and then the one with our token. Where a strict router has
// put that into the Request-URI, the last Route is put back in its place
// (RFC 3261 §16.4).
func (c *CSCF) popOwn(m *sipmsg.Message) (token.Token, bool) {
	if own, ok := c.mine(m.RequestURI()); ok {
		c.unpackRoutes(m, m.RequestURI())
		return own, restoreTarget(m)
	}
	for {
		top, ok := m.TopRoute()
		if !ok {
			return token.Token{}, false
		}
		if own, ok := c.mine(top.URI); ok {
			m.Pop(sipmsg.Route)
			c.unpackRoutes(m, top.URI)
			return own, true
		}
		if !c.entry(top.URI) {
			return token.Token{}, false
		}
		m.Pop(sipmsg.Route)
	}
}

// restoreTarget makes the last Route the Request-URI; false if there is none
// that can be.
func restoreTarget(m *sipmsg.Message) bool {
	routes := slices.Collect(m.Elements(sipmsg.Route))
	if len(routes) == 0 {
		return false
	}
	last, err := sipmsg.ParseNameAddr(routes[len(routes)-1])
	if err != nil {
		return false
	}
	m.SetRequestURI(last.URI)
	m.Remove(sipmsg.Route)
	if routes = routes[:len(routes)-1]; len(routes) > 0 {
		m.Add(sipmsg.Route, strings.Join(routes, ", "))
	}
	return true
}

// nextToken reads the token of the top Route.
func (c *CSCF) nextToken(m *sipmsg.Message) (token.Token, bool) {
	return c.cfg.Sealer.Open(m.RouteUser())
}

// tokenIn reads the token of a route.
func (c *CSCF) tokenIn(route sipmsg.NameAddr) (token.Token, bool) {
	u, err := sipmsg.ParseURI(route.URI)
	if err != nil {
		return token.Token{}, false
	}
	return c.cfg.Sealer.Open(u.User)
}

// toSCSCF is the way of a phone's request.
func (c *CSCF) toSCSCF(m *sipmsg.Message) (transaction.Peer, error) {
	return c.core.Route(state.SCSCF, m)
}

// forwardFromPhone sends a phone's request on; what comes back is cleaned. path
// is the phone's Path, for an initial request. b is nil only for a recovered request.
func (c *CSCF) forwardFromPhone(r *transaction.Request, m *sipmsg.Message, b *binding, path string) {
	if c.commandsPhone(m) {
		r.Reply(403, "", nil)
		return
	}
	if !c.passMedia(r, m, alg.FromAccess, b, r.From.Flow) {
		return
	}
	defer c.releaseMedia(r, alg.FromAccess, b)
	c.outdateAnswer(b, m, alg.FromAccess)
	r.ReplyBeforeTimeout()
	nexthop.Send(r, nexthop.Hop{
		Message: m,
		Route:   c.toSCSCF,
		Response: func(_ *transaction.Request, _ *transaction.Target, m *sipmsg.Message) transaction.Verdict {
			if b != nil && emergency.Marked(m) {
				c.table.expectCallback(b.ID)
			}
			if r.Rerouted() && !r.From.Flow.Protected() {
				c.awaitACK(b, m)
			}
			cleanTowardsPhone(m)
			c.showNumber(m)
			c.passSDP(r.Layer(), m, alg.FromCore, b.edge(r.From.Flow))
			if alg.LacksPort(m) {
				r.Pass(r.Message.Response(503, alg.ReasonNoPort, m.ToTag()))
				return transaction.Drop
			}
			return transaction.Pass
		},
		Lost: func(err error) {
			c.log.Warn("route a request", "flow", r.From.Flow, "err", err)
			if r.Message.ToTag() == "" {
				restore(r, path)
				c.releaseMedia(r, alg.FromAccess, b)
			} else {
				r.Reply(504, "", nil)
			}
		},
	})
}

// restoration tells a phone to register again (TS 24.229 §7.6, §5.2.6.3.9).
const restoration = `<?xml version="1.0" encoding="UTF-8"?>
<ims-3gpp version="1"><alternative-service><type>restoration</type><reason>The serving node cannot be reached</reason><action>initial-registration</action></alternative-service></ims-3gpp>
`

// restore answers for an S-CSCF that cannot be reached. A phone acts on the body
// only if P-Asserted-Identity is its Path (TS 24.229 §5.1.2A.1.6).
func restore(r *transaction.Request, path string) {
	r.Reply(504, "", func(resp *sipmsg.Message) {
		if path != "" {
			resp.Add(sipmsg.PAssertedIdentity, path)
		}
		resp.SetBody(imsBody, []byte(restoration))
	})
}

const imsBody = "application/3gpp-ims+xml"

// alternativeService sends an emergency call elsewhere, registered or not: no
// emergency service is connected (TS 24.229 §5.2.10).
func (c *CSCF) alternativeService(r *transaction.Request) {
	flow := r.From.Flow
	path := c.path(0, 0, flow)
	if b, _ := c.table.sender(flow, c.home.Claim(c.core.State(), r.Message).Identities, time.Now()); b != nil {
		path = c.path(b.ID, b.Phone, b.Flow)
	}
	r.ReplyStateless(380, "", func(resp *sipmsg.Message) {
		resp.Add(sipmsg.PAssertedIdentity, path)
		emergency.SetAlternative(resp)
	})
}

// toMyself reports whether a request is for the P-CSCF and not for anybody
// behind it.
func (c *CSCF) toMyself(m *sipmsg.Message) bool {
	for v := range m.Elements(sipmsg.Route) {
		if a, err := sipmsg.ParseNameAddr(v); err != nil || !c.entry(a.URI) {
			return false
		}
	}
	return m.ToTag() == "" && c.entry(m.RequestURI())
}

// options answers phones that ask whether we are there (RFC 3261 §11.2).
func (c *CSCF) options(r *transaction.Request) {
	r.ReplyStateless(200, "", func(resp *sipmsg.Message) {
		resp.Add(sipmsg.Allow, "INVITE, ACK, CANCEL, BYE, OPTIONS, REGISTER, MESSAGE, SUBSCRIBE, NOTIFY, PUBLISH, REFER, INFO, PRACK, UPDATE")
		resp.Add(sipmsg.Supported, "path, outbound")
	})
}
