package ibcf

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/sipmsg/sdp"
	"bellwether/cscf/transaction"
	"bellwether/cscf/ua"
)

// If a trunk requires a session timer that neither it nor the phone refreshes, the IBCF does
// (RFC 4028 §7.4): by UPDATE if the trunk allows that, else by a re-INVITE that changes nothing.

// description is SDP for a trunk, as the phone's side has written it.
type description struct {
	SDP    []byte
	Source netip.Addr
}

// noteSent keeps the SDP of a message to a trunk. That of a request counts once it is accepted.
func (g *leg) noteSent(m *sipmsg.Message, text []byte) {
	if len(text) > maxSDPBytes {
		return
	}
	if d := (&description{slices.Clone(text), sdp.Source(m)}); m.Method() == "INVITE" || m.Method() == "UPDATE" {
		g.Proposed = d
	} else {
		g.Agreed = d
	}
}

// noteAnswer takes a message from a trunk.
func (g *leg) noteAnswer(m *sipmsg.Message) {
	if g.Proposed == nil || m.Status() < 200 {
		return
	}
	if _, method := m.CSeq(); method == "INVITE" || method == "UPDATE" {
		if m.Status() < 300 {
			g.Agreed = g.Proposed
		}
		g.Proposed = nil
	}
}

func (b *IBCF) refreshAfter(c *call, d time.Duration) {
	c.Refresh = time.Now().Add(d).UnixMilli()
	b.refreshLater(c)
}

// refreshLater refreshes the trunk's session at c.Refresh, unless that has changed by then. No
// phone takes part, so the call is kept no longer than one without a session timer.
func (b *IBCF) refreshLater(c *call) {
	if c.stopRefresh != nil {
		c.stopRefresh()
	}
	at := c.Refresh
	c.stopRefresh = b.env.After(max(time.Until(time.UnixMilli(at)), time.Second), func() {
		b.env.Do(c.CallID, func(l *transaction.Layer, err error) {
			switch g := c.confirmedTrunk(); {
			case b.ctx.Err() != nil || c.Refresh != at || g == nil:
			case !c.Emergency && time.Since(time.UnixMilli(c.Answered)) >= sessionLifetime:
			case err != nil:
				b.refreshLater(c)
			case c.Timer.Update || g.Agreed == nil:
				b.originate(l, g, "UPDATE", c.askInterval)
			case c.negotiates(l, g):
				b.refreshLater(c)
			default:
				b.originate(l, g, "INVITE", func(m *sipmsg.Message) {
					c.askInterval(m)
					setOffer(m, slices.Clone(g.Agreed.SDP), g.Agreed.Source)
				})
			}
		})
	})
}

func (c *call) confirmedTrunk() *leg {
	if i := slices.IndexFunc(c.Legs, func(g *leg) bool { return g.Trunk != "" && g.State == confirmed }); i >= 0 {
		return c.Legs[i]
	}
	return nil
}

func (c *call) askInterval(m *sipmsg.Message) {
	m.Set(sipmsg.SessionExpires, wholeSeconds(cmp.Or(c.Timer.Interval, defaultInterval)))
}

// isRefresh tells a refresh from our other requests.
func isRefresh(own *sipmsg.Message) bool {
	_, has := own.Value(sipmsg.SessionExpires)
	return has
}

// negotiates reports whether an INVITE to or from a trunk is in progress (RFC 3261 §14.1).
func (c *call) negotiates(l *transaction.Layer, trunk *leg) bool {
	phone := c.peer(trunk)
	return trunk.Offer != nil || pendingRequest(l, trunk.Invite.ID) != nil || phone != nil && pendingRequest(l, phone.Invite.ID) != nil
}

// refreshing reports whether our refresh is a re-INVITE in progress.
func (c *call) refreshing(l *transaction.Layer) bool {
	if c.Refresh == 0 {
		return false
	}
	g := c.confirmedTrunk()
	if g == nil || !g.Invite.Own {
		return false
	}
	r := pendingRequest(l, g.Invite.ID)
	return r != nil && isRefresh(r.Message)
}

// refreshed takes the final response to a refresh, except the 2xx to a re-INVITE. A refused one is
// repeated until the session expires (RFC 4028 §10).
func (b *IBCF) refreshed(l *transaction.Layer, c *call, out *leg, m *sipmsg.Message) {
	switch status := m.Status(); {
	case out.State != confirmed:
		return
	case status < 300:
		c.refreshSession(m, 0)
		b.settleTimer(c, out, sent{Added: options{Timer: true}}, m)
	case ua.DialogGone(status) && !c.Emergency:
		b.release(l, c, release.SessionExpired)
		return
	case c.Refresh != 0:
		b.refreshAfter(c, c.Timer.Refused(status, out != c.caller()))
	}
	b.save(l, c)
}
