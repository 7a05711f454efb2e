package ibcf

import (
	"cmp"
	"time"

	"bellwether/cscf/alg"
	"bellwether/cscf/ibcf/trunkstatus"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/private"
	"bellwether/cscf/transaction"
)

const (
	// responseTimeout allows for three retransmissions. The last attempt has twice as long.
	responseTimeout = 4 * time.Second
	// alertingTimeout is how long a trunk may send only 100 while another one could be tried.
	alertingTimeout = 20 * time.Second
)

// hunt tries the attempts of an initial INVITE in turn.
type hunt struct {
	*IBCF
	r *transaction.Request
	l *transaction.Layer
	c *call

	credentials credentials
	timers      []func()
	stopRepeat  func() // see keepRinging
	status      int    // why the last attempt failed without a response
	reason      string
}

func (b *IBCF) hunt(r *transaction.Request, c *call) *hunt {
	b.followTrunk(r, c.caller())
	return &hunt{IBCF: b, r: r, l: r.Layer(), c: c, status: 502, reason: "No Trunk Available"}
}

// followTrunk sends responses over a new connection once the request's own may be gone.
func (b *IBCF) followTrunk(r *transaction.Request, in *leg) {
	if holder := b.holder(); in.Trunk != "" && r.From.Reliable() {
		r.Follow(func(to transaction.Peer) transaction.Peer {
			if r.Recovered() || b.holder() != holder {
				to.Flow = b.redial(in.Trunk, to.Flow)
			}
			return to
		})
	}
}

// resume takes an INVITE whose call a predecessor has stored.
func (b *IBCF) resume(r *transaction.Request, c *call) {
	h := b.hunt(r, c)
	switch {
	case c.Status >= 300 && !r.Recovered():
		r.Reply(c.Status, "", nil)
	case r.Recovered():
		if c.Status/100 == 2 {
			r.Answered()
		} else if m := r.RecoveredBranch().Message; m != nil && c.Status == 0 {
			if g := c.find(m.FromTag(), ""); g != nil { // the call may be one attempt ahead of the transaction
				c.Attempt = g.Attempt
			}
			h.startTimers()
			for _, g := range c.Legs {
				b.repeatProvisional(h.l, c, g, firstRepeat)
			}
		}
		r.Forward(transaction.Forward{Response: h.response, SeveralUsers: true})
	case c.Heard: // the transaction's record was dropped for a 2xx, which the callee retransmits
		r.Answered()
	default:
		h.try()
	}
}

func (h *hunt) outgoing() bool { return h.c.caller().Trunk == "" }

func (h *hunt) last() bool { return h.c.Attempt >= len(h.c.Attempts)-1 && !h.c.More }

// try sends the current attempt, or else the next one that is possible.
func (h *hunt) try() {
	c, m := h.c, h.r.Message.Clone()
	if hops, present := m.MaxForwards(); present && hops == 0 {
		h.refuse(m.Response(483, "", ""))
		return
	}
	if status := h.receiveMedia(h.l, c, c.caller(), m); status != 0 {
		h.refuse(m.Response(status, "", ""))
		return
	}
	h.relax(c, c.caller(), m)
	targets := h.toCore
	if h.outgoing() {
		targets = h.toTrunk
	}
	for ; c.Attempt < len(c.Attempts); c.Attempt++ {
		a := c.Attempts[c.Attempt]
		if group := targets(a, m); len(group) > 0 {
			if c.Alerting, c.Deadline = false, (time.Time{}); a.Ring > 0 {
				c.Deadline = time.Now().Add(a.Ring)
			}
			h.save(h.l, c)
			h.startTimers()
			h.r.Forward(transaction.Forward{Groups: [][]transaction.Target{group}, Response: h.response, SeveralUsers: true})
			return
		}
		h.credentials = credentials{}
	}
	h.refuse(m.Response(h.status, h.reason, ""))
}

func (h *hunt) toTrunk(a attempt, m *sipmsg.Message) []transaction.Target {
	t, ok := h.env.State().Trunk(a.Trunk)
	if !ok {
		return nil
	}
	first := h.c.Channel.Trunk != t.Name
	if !h.seize(h.c, t, a.Flow) {
		h.status, h.reason = 480, reasonTrunkLimit
		return nil
	}
	if first {
		h.count(t.Name, func(s *status) { s.Outgoing++ })
	}
	if h.c.Emergency {
		h.expectCallback(h.c, t, a, m)
	}
	out, invite := h.trunkInvite(h.c, t, a, m)
	a.CallerID = h.shownNumber(h.c, t, a, m)
	h.c.Numbers = outgoingNumbers(invite, a)
	private.CopyMedia(invite, m) // the ALG reads and removes it
	if status := h.sendMedia(h.l, h.c, out, invite); status != 0 {
		h.status, h.reason = status, ""
		if status == 503 {
			h.status, h.reason = 500, alg.ReasonNoPort
		}
		return nil
	}
	h.credentials.authorize(t, invite)
	h.c.keepCredentials(invite)
	return []transaction.Target{{Message: invite, To: transaction.Peer{Flow: h.redial(t.Name, a.Flow)}}}
}

func (h *hunt) toCore(a attempt, m *sipmsg.Message) (targets []transaction.Target) {
	h.status, h.reason = 480, ""
	for i, uri := range h.coreTargets(h.c, a) {
		out := h.c.newLeg(i, h.coreLeg(h.c, uri))
		invite := out.request(m, out.number(m, false).CSeq)
		h.enterCore(h.c, h.c.caller().Trunk, invite)
		a.markCallback(i, invite)
		if a.Trunk != "" {
			restoreDiversion(invite, m)
			h.divertByRoute(h.c, a, invite)
			step := dialplan.Step{Trunk: a.Trunk, Number: a.Number, Domain: a.Domain, CallerID: a.CallerID}
			invite.Add(sipmsg.Route, h.route(transitParams(dialplan.Decision{Steps: []dialplan.Step{step}, Emergency: h.c.Emergency}, false)))
		}
		if a.Steps != "" {
			invite.Add(sipmsg.Route, h.route(a.Steps))
		}
		if len(a.Users) > 1 || !h.last() { // one user's mailbox must not take the call from the others
			service.RejectMailbox(invite)
		}
		if !h.last() && !a.Callback {
			service.MarkFallback(invite)
		}
		if to, ok := h.nextHop(out, invite); ok {
			targets = append(targets, transaction.Target{Message: invite, To: to})
		}
	}
	return targets
}

func (h *hunt) startTimers() {
	c := h.c
	if !c.Deadline.IsZero() {
		h.after(time.Until(c.Deadline), h.r.CancelPending)
	}
	if !h.outgoing() {
		return
	}
	a := c.Attempts[c.Attempt]
	h.after(trunkstatus.SilentAfter, func() {
		if h.r.Proceeding() {
			h.heard(a.Trunk, "INVITE")
		} else {
			h.unheard(a.Trunk, a.Flow.Remote, "INVITE")
		}
	})
	timeout := responseTimeout
	if h.last() {
		timeout *= 2
	} else {
		h.after(alertingTimeout, h.timeOut)
	}
	h.after(timeout, func() {
		if !h.r.Proceeding() {
			h.timeOut()
		}
	})
}

// after runs fn unless the INVITE that is pending now has ended by then.
func (h *hunt) after(d time.Duration, fn func()) {
	stopped := false
	stop := h.l.Env().After(d, func() {
		if !stopped && !h.r.Finished() {
			fn()
		}
	})
	h.timers = append(h.timers, stop, func() { stopped = true })
}

func (h *hunt) stopTimers() {
	for _, stop := range h.timers {
		stop()
	}
	h.timers = nil
}

func (h *hunt) timeOut() {
	if !h.c.Alerting {
		h.r.Abandon()
		h.failed(h.r.Message.Response(504, "Trunk Does Not Answer", ""))
	}
}

func (h *hunt) response(r *transaction.Request, t *transaction.Target, m *sipmsg.Message) transaction.Verdict {
	if m.Status() >= 300 {
		h.failed(m)
		return transaction.Drop
	}
	if h.outgoing() && m.Status() >= 200 {
		h.heard(h.c.Channel.Trunk, "INVITE")
	}
	h.keepRinging(m, t.To)
	if _, resp := h.inviteResponse(h.l, m, t.To); resp != nil {
		r.Pass(resp)
	}
	switch g := h.c.find(m.FromTag(), ""); {
	case r.Finished():
		h.stopTimers()
	case m.Status() >= 200 && (g == nil || g.Attempt == h.c.Attempt):
		h.refuse(r.Message.Response(502, "Invalid Answer", ""))
	}
	return transaction.Drop
}

// failed takes the end of the current attempt.
func (h *hunt) failed(m *sipmsg.Message) {
	c := h.c
	h.stopTimers()
	switch c.Heard = true; {
	case c.Status != 0 || c.Attempt >= len(c.Attempts): // a predecessor has decided
		h.refuse(h.r.Message.Response(cmp.Or(c.Status, 500), "", ""))
	case h.r.Cancelled() || c.caller().State == terminated:
		h.refuse(h.r.Message.Response(487, "", ""))
	case h.challenged(m):
		h.try()
	case h.widen(m), h.advance(m):
		h.credentials = credentials{}
		h.try()
	case m.Status() == 487, m.Status() < 400 && !h.outgoing(): // the ring time is over, or the core has not followed a 3xx
		h.refuse(h.r.Message.Response(480, "", ""))
	default:
		h.refuse(m)
	}
}

// challenged reports whether the attempt is to be sent again, with credentials or options.
func (h *hunt) challenged(m *sipmsg.Message) bool {
	out := h.c.find(m.FromTag(), "")
	if out == nil || out.Attempt != h.c.Attempt {
		return false
	}
	if t, _ := h.env.State().Trunk(out.Trunk); !h.credentials.accept(t, m) && !h.learn(h.c, out, h.r.Message, m) {
		return false
	}
	h.c.renumber(out)
	return true
}

// renumber gives a leg's INVITE the next CSeq.
func (c *call) renumber(out *leg) {
	number := out.CSeq + 1
	for _, g := range c.Legs {
		if g.LocalTag == out.LocalTag { // the trunk may use the tag of an early dialog again
			g.CSeq, g.Invite.CSeq = max(g.CSeq, number), number
		}
	}
}

// advance moves to the attempt that follows a refusal, and reports whether there is one.
func (h *hunt) advance(m *sipmsg.Message) bool {
	c, code := h.c, m.Status()
	a, next := c.Attempts[c.Attempt], c.Attempt+1
	switch {
	case code == 422: // the caller tries again
		return false
	case a.Callback: // whatever the refusal, the number's routes follow
	case a.Trunk == "":
	case h.outgoing() && (h.followRedirection(m) || code == 403 && h.showOwnNumber()):
		h.releaseMedia(c)
	case code != 487 && !c.Emergency && (!trunkFailed(code) || code == 408 && c.Alerting):
		return false
	case h.outgoing():
		// Another server of the trunk would refuse alike (RFC 3263 §4.3).
		for code < 500 && code != 408 && next < len(c.Attempts) && c.Attempts[next].Trunk == a.Trunk && c.Attempts[next].Number == a.Number {
			next++
		}
		if c.Emergency && mayRefuseNumber(code) {
			h.addOtherNumber(a)
		}
		c.Required, c.MinSE = options{}, 0
		h.callFailed(a.Trunk, code)
		h.releaseMedia(c)
	}
	if next >= len(c.Attempts) {
		return false
	}
	c.Attempt = next
	return true
}

// localTarget is the Request-URI for a URI that a phone names; false if it needs a trunk.
func (b *IBCF) localTarget(uri string) (string, bool) {
	u, err := sipmsg.ParseURI(uri)
	if err != nil {
		return "", false
	}
	u.Headers = ""
	local := dialplan.Outgoing(b.env.State(), b.cfg.Home.Domain, "", b.inDomain(u.String()), "").Local
	return local, local != ""
}

// inDomain is home.Network.Target. No PN knows the addresses of all the others, so in a ring any IP
// address means the domain.
func (b *IBCF) inDomain(uri string) string {
	u, _ := sipmsg.ParseURI(uri)
	if _, literal := u.HostPort(); literal && b.cfg.Site != nil {
		u.Host, u.Port = b.cfg.Home.Domain, 0
		uri = u.String()
	}
	return b.cfg.Home.Target(b.env.State(), uri)
}

// refuse ends the call with a final response other than 2xx.
func (h *hunt) refuse(m *sipmsg.Message) {
	c := h.c
	if !h.outgoing() && alg.LacksPort(m) {
		m = h.r.Message.Response(503, alg.ReasonNoPort, "")
	}
	resp := c.caller().response(h.r.Message, m)
	if h.outgoing() && c.Channel.Trunk != "" {
		h.alg.ExplainRefusal(h.r.Message, resp)
		h.enterCore(c, c.Channel.Trunk, resp)
	}
	c.Status = resp.Status()
	h.save(h.l, c)
	h.r.Pass(resp)
}
