package ibcf

import (
	"cmp"
	"slices"
	"time"

	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
)

// recallWindow is how long after a failed transfer the transferor's BYE is still taken for that of
// a phone which does not wait for the result.
const recallWindow = 2 * time.Second

// maxGlares bounds the repeats of an INVITE with Replaces. They outlast the 4 s for which the
// target's own re-INVITE may wait (RFC 3261 §14.1).
const maxGlares = 10

// target is whom a transfer calls, and how.
type target struct {
	URI        string `cbor:",omitempty"`
	Served     string `cbor:",omitempty"` // whose dial plan applies; "": none does
	Transit    string `cbor:",omitempty"` // the Route back to an IBCF
	Replaces   string `cbor:",omitempty"`
	ReferredBy string `cbor:",omitempty"`
	G711       bool   `cbor:",omitempty"` // is offered though the trunk has not named it
	Recall     bool   `cbor:",omitempty"` // it is the transferor
}

// targetOf decides a REFER from the core. refusal is the phrase of its 403, or "".
func (b *IBCF) targetOf(c *call, in *leg, refer *sipmsg.Message, r ua.Referral) (to target, refusal string) {
	st, domain := b.env.State(), b.cfg.Home.Domain
	to = target{URI: b.cfg.Home.Target(st, r.Target), Replaces: r.Replaces, ReferredBy: r.ReferredBy}
	local, isLocal := b.localTarget(r.Target)
	served := b.transferor(in, refer)
	switch pbx, ok := st.Trunk(in.Party.Trunk); {
	case r.Replaces != "" && served != "": // the proxy finds the dialog, whatever the URI says
		to.Served = served
	case isLocal:
		to.URI = local
	case ok && pbx.AllowRefer:
		d := dialplan.Referred(st, domain, pbx, userOf(r.Target), c.CallID)
		if site := b.cfg.Site; site != nil {
			d, _ = site.Trunks().Arrange(d)
		}
		if len(d.Steps) == 0 {
			return to, cmp.Or(d.Reason, dialplan.ReasonNoRoute)
		}
		to.Transit = b.route(transitParams(d, false))
	case served == "":
		return to, "Transfer to a Trunk Not Allowed"
	default:
		to.Served = served
	}
	return to, ""
}

// callTarget sends the INVITE of a transfer on a new leg. The call is stored with that request.
func (b *IBCF) callTarget(l *transaction.Layer, c *call, t *transfer, tag string) {
	next := b.coreLeg(c, t.To.URI)
	next.LocalTag, next.Joined = tag, sipmsg.TransferCallID(c.CallID, tag)
	out, outside, to := c.add(next), c.Legs[t.Transferee], t.To
	if to.Transit != "" {
		out.Routes = append(out.Routes, to.Transit)
	}
	t.Target, c.Transfer = len(c.Legs)-1, t
	b.originate(l, out, "INVITE", func(m *sipmsg.Message) {
		ua.Referral{Replaces: to.Replaces, ReferredBy: to.ReferredBy}.AddTo(m)
		if to.Served != "" {
			m.Add(sipmsg.PServedUser, nameAddr("", to.Served))
		}
		setAllow(m)
		m.Add(sipmsg.Supported, "100rel")
		setOffer(m, outside.fullOffer(to.G711), outside.SDPSource)
	})
}

// callAgain reports whether a refusal leads to another INVITE to the same target.
func (b *IBCF) callAgain(l *transaction.Layer, c *call, t *transfer, status int) bool {
	switch outside := c.Legs[t.Transferee]; {
	case t.To.URI == "" || !c.mayCall(outside):
		return false
	case status == 491 && t.To.Replaces != "" && t.Glares < maxGlares:
		t.Glares, t.Waits = t.Glares+1, true
		b.save(l, c)
		b.callLater(c, t)
		return true
	case status == 481 && t.To.Replaces != "": // the call to the target has just ended
		t.To.Replaces, t.To.Transit = "", ""
		if u, err := sipmsg.ParseURI(t.To.URI); err == nil && u.User != "anonymous" {
			u.Params = u.Params.Without("gr") // all phones of the user, and the mailbox
			t.To.URI = u.String()
		}
	case (status == 488 || status == 606) && !t.To.G711 && !slices.Equal(outside.fullOffer(true), outside.fullOffer(false)):
		t.To.G711 = true
	default:
		return false
	}
	b.callTarget(l, c, t, hash(c.Legs[t.Target].LocalTag))
	return true
}

// callLater ends the wait of a transfer whose target was busy with a re-INVITE.
func (b *IBCF) callLater(c *call, t *transfer) {
	b.env.After(ua.GlareDelay(false), func() {
		b.env.Do(c.CallID, func(l *transaction.Layer, err error) {
			switch {
			case b.ctx.Err() != nil:
			case err != nil:
				b.callLater(c, t)
			case c.mayCall(c.Legs[t.Transferee]):
				t.Waits = false
				b.callTarget(l, c, t, hash(c.Legs[t.Target].LocalTag))
			default:
				t.Waits = false
				b.failTransfer(l, c, t, 491)
			}
		})
	})
}

func (c *call) mayCall(outside *leg) bool {
	return outside.State == confirmed && len(c.Legs) < maxLegs-2
}

// recall rings a transferor who has left a transfer that failed, and reports whether it could.
func (b *IBCF) recall(l *transaction.Layer, c *call, failed *transfer) bool {
	user := b.subscriber(c.Legs[failed.Transferor].Party)
	if user == "" || failed.To.Recall || !c.mayCall(c.Legs[failed.Transferee]) {
		return false
	}
	t := *failed
	t.To, c.Failed = target{URI: user, Recall: true}, nil
	c.disconnect(c.Legs[t.Transferee])
	b.callTarget(l, c, &t, hash(c.Legs[t.Target].LocalTag))
	return true
}

// recallAtBye is recall for a BYE that crosses the report of the failure.
func (b *IBCF) recallAtBye(r *transaction.Request, c *call, in *leg) bool {
	t := c.Failed
	_, byNetwork := r.Message.Value(sipmsg.ReasonHeader)
	return t != nil && !byNetwork && !c.changing() && c.Legs[t.Transferor] == in && in.Peer == t.Transferee &&
		time.Since(time.UnixMilli(t.Ended)) < recallWindow && b.recall(r.Layer(), c, t)
}
