package pcscf

import (
	"cmp"
	"net/netip"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/alg"
	"bellwether/cscf/hss"
	"bellwether/cscf/routing/nexthop"
	"bellwether/cscf/service"
	"bellwether/cscf/service/emergency"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// fromCore handles a request that an S-CSCF sends towards a phone (TS 24.229
// §5.2.6.4).
func (c *CSCF) fromCore(r *transaction.Request) {
	if !c.toBinding(r) {
		c.awaitBinding(r)
	}
}

// toBinding forwards or answers a request for a phone; false if the phone has no binding.
func (c *CSCF) toBinding(r *transaction.Request) bool {
	m := r.Message.Clone()
	b, refused := c.towardsPhone(m, r.From, r.Recovered())
	switch {
	case refused != 0 && r.Recovered(): // a predecessor let it in, and knew the phone
		answered := ""
		if b != nil {
			answered = b.called(m)
		}
		r.Forward(transaction.Forward{Response: func(_ *transaction.Request, t *transaction.Target, m *sipmsg.Message) transaction.Verdict {
			c.cleanResponseFromPhone(m, answered)
			c.passSDP(r.Layer(), m, alg.FromAccess, b.edge(t.To.Flow))
			return transaction.Pass
		}})
	case refused == statusNoTLS:
		c.noteRefusal(b.AOR, "a sips: request for it needs TLS, and it is registered over %s", b.Flow.Transport)
		c.refuseSIPS(r)
	case refused == 480:
		return false
	case refused != 0:
		r.Reply(refused, "", nil)
	case c.passMedia(r, m, alg.FromCore, b, b.Flow):
		c.outdateAnswer(b, m, alg.FromCore)
		if b.Flow.Protected() {
			c.askSuccessor(b, nil) // which has agreed on another set; a retransmission takes that
		}
		c.sealWay(m, b.Flow)
		c.noteReferral(r, b)
		c.ring(r, m, b, c.table.reach(c.addressee(b, m)))
		c.releaseMedia(r, alg.FromCore, b)
	}
	return true
}

// ring sends a request to a phone over a flow. If that is gone, the phone is
// tried once more over a connection to its contact, where it can have one, and
// then over the other flows that it registered (RFC 5626 §5.3), and reached there
// until it registers again.
func (c *CSCF) ring(r *transaction.Request, m *sipmsg.Message, b *binding, flow sipmsg.Flow, tried ...sipmsg.Flow) {
	answered, sips, noQueue := b.called(m), needsTLS(r.Message), nexthop.NoQueue(r.Message)
	var looked search
	out, to := m.Clone(), c.addressee(b, m)
	timeout := service.TakeResponseTimeout(out)
	var fit func([]string) []string
	if m.Method() == "INVITE" {
		fit = c.packRoutes
	}
	r.Forward(transaction.Forward{
		Groups: [][]transaction.Target{{{
			Message: out, To: transaction.Peer{Flow: flow}, ResponseTimeout: timeout, Phone: true, Fit: fit,
			Reach: func() transaction.Peer {
				if now := c.table.reach(c.table.latest(to)); !sips || now.Transport.Secure() {
					return transaction.Peer{Flow: now}
				}
				return transaction.Peer{Flow: flow}
			},
		}}},
		Response: func(_ *transaction.Request, _ *transaction.Target, m *sipmsg.Message) transaction.Verdict {
			c.cleanResponseFromPhone(m, answered)
			c.passSDP(r.Layer(), m, alg.FromAccess, b.edge(flow))
			c.keepAnswer(r.Layer(), b, m)
			return transaction.Pass
		},
		Mute:     c.whenMute(b, m),
		Again:    c.withMoreCodecs(r, b, flow),
		Patience: func(at transaction.Peer) time.Duration { return c.patience(m, noQueue, b, at.Flow) },
		Lost:     func(at transaction.Peer) { c.lookFor(m, c.table.latest(b), looked.failed(at.Flow, time.Now())) },
		Failed: func(_ *transaction.Request, _ *transaction.Target, status int) {
			defer c.releaseMedia(r, alg.FromCore, b)
			switch status {
			case 503:
			case 430:
				if !c.deferBye(r, m, b) {
					r.Reply(430, "", nil)
				}
				return
			default:
				return
			}
			if other, ok := reconnect(m, m.RequestURI(), flow); ok {
				c.table.detour(b, other)
				c.ring(r, m, b, other, append(tried, flow)...)
				return
			}
			if next := c.table.sibling(b, append(tried, flow), time.Now()); next != nil {
				c.insteadOf(next, m, sips)
				c.ring(r, m, next, next.Flow, append(tried, flow)...)
				return
			}
			c.table.detour(b, b.Flow)
			r.Reply(430, "", nil)
		},
	})
}

// insteadOf makes a request outside a dialog one for another flow of the same phone.
func (c *CSCF) insteadOf(next *binding, m *sipmsg.Message, sips bool) {
	m.SetRequestURI(next.Contacts[0])
	if dialogForming(m.Method()) {
		m.ReplaceTop(sipmsg.RecordRoute, c.recordRoute(next, sips))
		c.table.talks(next.ID)
	}
}

// reconnect is the flow, to be made by the front, that leads to the same phone
// as one that is gone. Only a phone that registered a contact with the very
// address that it came from can be reached so: behind a NAT a connection to it
// leads nowhere, or to somebody else.
func reconnect(m *sipmsg.Message, contact string, gone sipmsg.Flow) (sipmsg.Flow, bool) {
	if gone.Transport != sipmsg.TCP || gone.Conn == 0 {
		return sipmsg.Flow{}, false
	}
	if _, further := m.TopRoute(); further {
		return sipmsg.Flow{}, false
	}
	u, err := sipmsg.ParseURI(contact)
	if err != nil || u.Scheme != "sip" {
		return sipmsg.Flow{}, false
	}
	if t, ok := u.Params.Value("transport"); ok && !strings.EqualFold(t, "tcp") {
		return sipmsg.Flow{}, false
	}
	at, ok := u.HostPort()
	if !ok || at.Addr().Unmap() != gone.Remote.Addr().Unmap() {
		return sipmsg.Flow{}, false
	}
	gone.Remote, gone.Conn = netip.AddrPortFrom(gone.Remote.Addr(), at.Port()), 0
	return gone, true
}

// called is the identity that a request was for, which the phone's answer shall
// assert; "" if the S-CSCF did not say, as inside dialogs.
func (b *binding) called(m *sipmsg.Message) string {
	v, ok := m.Value(sipmsg.PCalledPartyID)
	if !ok {
		return ""
	}
	return cmp.Or(b.named(v), b.Identities[0].URI)
}

// named is the identity of the binding that a header value names, "" for none.
func (b *binding) named(v string) string {
	if a, err := sipmsg.ParseNameAddr(v); err == nil {
		if u, err := sipmsg.ParseURI(a.URI); err == nil {
			for _, aor := range hss.Identities(u) {
				if as, ok := b.asserted(aor); ok {
					return as.URI
				}
			}
		}
	}
	return ""
}

// answerer is the identity to assert of a phone's response to an INVITE that only a
// predecessor has seen: that of its To, if its Record-Route shows that the INVITE
// began a dialog with this very phone. Else it is "": inside a dialog a caller may hide.
func (c *CSCF) answerer(m *sipmsg.Message, flow sipmsg.Flow) string {
	if _, method := m.CSeq(); method != "INVITE" {
		return ""
	}
	for v := range m.Elements(sipmsg.RecordRoute) {
		a, _ := sipmsg.ParseNameAddr(v)
		own, ok := c.mine(a.URI)
		if !ok {
			continue // of a proxy before the phone
		}
		if b := c.table.binding(own.Binding); b != nil && (sameFlow(b.Flow, flow) || flow.Transport.Reliable() && b.sameHost(flow)) {
			to, _ := m.Value(sipmsg.To)
			if b.named(to) == "" && len(b.Identities) > 0 && transaction.InLeg(m) { // To names who has diverted the call
				return b.Identities[0].URI
			}
			return b.named(to)
		}
		break
	}
	return ""
}

// takesInitial reports whether a binding gets a request outside a dialog. An emergency callback
// reaches its user's phone for as long as the flow is known.
func (c *CSCF) takesInitial(b *binding, m *sipmsg.Message) bool {
	if b.live(time.Now()) && !c.isOutside(b) {
		return true
	}
	return emergency.IsCallback(m) && b.named(m.Top(sipmsg.PCalledPartyID)) != ""
}

// towardsPhone prepares a request for the phone whose binding our Path or
// Record-Route names; refused is the status to answer, 0 for none. Inside a
// dialog, or if it rings already, a phone is reached even when its registration has ended.
func (c *CSCF) towardsPhone(m *sipmsg.Message, from transaction.Peer, rings bool) (b *binding, refused int) {
	switch g, ok := c.core.State().Group(from.Group); {
	case !ok: // newer than our copy of the state
		return nil, 504
	case g.Kind != state.SCSCF:
		return nil, 403
	}
	top, ok := m.TopRoute()
	if !ok {
		return nil, 403
	}
	own, ok := c.mine(top.URI)
	if !ok {
		return nil, 403
	}
	b = c.table.binding(own.Binding)
	if b == nil || m.ToTag() == "" && !rings && !c.takesInitial(b, m) {
		return b, 480
	}
	sips := needsTLS(m)
	if sips && !b.Flow.Transport.Secure() {
		return b, statusNoTLS
	}
	m.Pop(sipmsg.Route)
	cleanTowardsPhone(m)
	c.showNumber(m)
	if m.ToTag() == "" && dialogForming(m.Method()) {
		m.Push(sipmsg.RecordRoute, c.recordRoute(b, sips))
		c.table.talks(b.ID)
	} else if m.Method() == "INVITE" {
		m.Remove(sipmsg.RecordRoute) // it changes no route set (RFC 3261 §12.2), and would deceive answerer
	}
	return b, 0
}
