package ibcf

import (
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/service/release"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// An outgoing call counts for the subscriber who placed or diverted it until the trunk's leg
// ends, whoever it is transferred to.

// admitOutgoing adds a call of the user with an identity to the table, or else refuses it.
func (b *IBCF) admitOutgoing(r *transaction.Request, c *call, identity string) bool {
	st := b.env.State()
	c.User, c.Holder, c.External = limited(st, identity)
	c.Credential = st.Credential(c.User, "")
	if !b.calls.add(c) {
		r.Reply(503, "", nil)
		return false
	}
	if limit, _ := dialplan.Limits(st, c.User); !b.calls.charge(c, limit) {
		b.calls.remove(c)
		r.Reply(403, dialplan.ReasonCallLimit, nil)
		return false
	}
	return true
}

// limited returns call.User, call.Holder and call.External. A group or an attendant has the default limits.
func limited(st *state.State, identity string) (user string, _ state.Holder, external bool) {
	if impi, ok := st.PrivateIdentity(identity); ok {
		return impi, st.HolderOf(identity), st.Transient(impi)
	}
	return strings.Clone(identity), 0, identity != ""
}

// limitAs counts an incoming call for the user who connects it to another outside party.
func (b *IBCF) limitAs(c *call, identity string) {
	if c.User != "" {
		return
	}
	b.calls.mu.Lock()
	c.User, c.Holder, c.External = limited(b.env.State(), identity)
	c.Credential = b.env.State().Credential(c.User, "")
	b.calls.mu.Unlock()
	b.calls.charge(c, 0)
}

// overdue returns the cause for which a call has to end now, or "". callTable.mu is held.
func (c *call) overdue(st *state.State, now time.Time) string {
	if c.Emergency {
		return ""
	}
	if _, ok := st.Trunk(c.Channel.Trunk); !ok {
		return release.TrunkRemoved
	}
	if c.User == "" {
		return ""
	}
	if sub, ok := st.Subscription(c.User); !c.External && (!ok || c.Holder != 0 && c.Holder != sub.Holder()) {
		return release.SubscriberRemoved
	}
	if !c.Callback && c.Credential.RevokedBy(st.Credential(c.User, "")) { // also after the user has transferred it
		return release.AccessRevoked
	}
	if _, minutes := dialplan.Limits(st, c.User); minutes > 0 && c.Answered != 0 && now.Sub(time.UnixMilli(c.Answered)) >= time.Duration(minutes)*time.Minute {
		return release.DurationLimit
	}
	return ""
}

// releaseOverdue runs every watchInterval.
func (b *IBCF) releaseOverdue() {
	causes, now := make(map[*call]string), time.Now()
	b.calls.eachActive(func(c *call) {
		if cause := c.overdue(b.env.State(), now); cause != "" { // a state from before the lock may lack a new trunk
			causes[c] = cause
		} else if !c.Emergency && !b.runs(c.Channel.Trunk) { // it has moved to another PN
			causes[c] = release.TrunkRemoved
		}
	})
	for c, cause := range causes {
		b.env.Do(c.CallID, func(l *transaction.Layer, err error) {
			if err == nil && !c.ended() {
				b.release(l, c, cause)
			}
		})
	}
}

// keepRinging takes a trunk's last provisional response to an emergency call again each minute,
// as the trunk should send it (RFC 3261 §13.3.1.1). Else Timer C would end a call that is queued.
func (h *hunt) keepRinging(m *sipmsg.Message, from transaction.Peer) {
	if !h.c.Emergency || !h.outgoing() || m.Status() >= 200 {
		return
	}
	if h.stopRepeat != nil {
		h.stopRepeat()
	}
	again := m.Clone()
	h.stopRepeat = h.l.Env().After(time.Minute, func() {
		if !h.r.Finished() && !h.r.Cancelled() {
			h.l.Receive(again, from)
		}
	})
}
