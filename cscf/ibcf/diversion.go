package ibcf

import (
	"cmp"
	"fmt"
	"slices"

	"bellwether/controller/state"
	"bellwether/cscf/service"
	"bellwether/cscf/service/dialplan"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

const (
	maxDiversions = 10
	// maxAlike is how many calls from one caller one user, group or route may divert at once. It ends
	// a loop through a provider that drops Diversion and begins a new call.
	maxAlike = 4
)

// diversionReasons are those of RFC 5806 §4.
var diversionReasons = []string{
	"user-busy", "no-answer", "unavailable", "unconditional", "time-of-day", "do-not-disturb", "deflection", "follow-me", "out-of-service", "away",
}

// diversionsOf returns the entries of Diversion, the latest first, and one more than a call may have.
func diversionsOf(m *sipmsg.Message) (all []sipmsg.NameAddr) {
	for a := range service.Diversions(m) {
		if all = append(all, a); len(all) > maxDiversions {
			break
		}
	}
	return all
}

func diversion(uri, reason string, count int) string {
	if !slices.Contains(diversionReasons, reason) {
		reason = "unknown"
	}
	return fmt.Sprintf("%s;reason=%s;counter=%d", nameAddr("", uri), reason, count)
}

// diverted reports whether the served user of an outgoing call is not its caller. A phone's own
// Diversion does not make it so.
func (b *IBCF) diverted(m *sipmsg.Message) bool {
	st, p, served := b.env.State(), partyOf(m), servedUser(m)
	if served == "" || p.Trunk != "" {
		return served != ""
	}
	caller, known := st.PrivateIdentity(p.Identity)
	user, _ := st.PrivateIdentity(served)
	return p.Identity != served && (!known || caller != user) && len(diversionsOf(m)) > 0
}

// shownNumber is the caller id of an attempt. That of a diverted call is the original caller's.
func (b *IBCF) shownNumber(c *call, t *state.Trunk, a attempt, m *sipmsg.Message) string {
	st, p := b.env.State(), partyOf(m)
	if a.OwnNumber || c.Emergency || anonymous(m) || p.Trunk == "" && !b.diverted(m) {
		return a.CallerID
	}
	number := userOf(firstAddress(m, sipmsg.PAssertedIdentity).URI)
	if p.Trunk == "" {
		sub, _ := st.SubscriptionByIdentity(p.Identity)
		number = dialplan.CallerID(st, sub, t.Name)
	}
	if !dialplan.IsPublic(number) {
		return a.CallerID
	}
	return dialplan.Format(st, t, number)
}

// showOwnNumber takes a trunk's 403, with which many providers refuse a caller id that is not the
// customer's. If the call is a diverted one, it adds an attempt with the number that diverts it, and
// reports true.
func (h *hunt) showOwnNumber() bool {
	c, m := h.c, h.r.Message
	a := c.Attempts[c.Attempt]
	t, ok := h.env.State().Trunk(a.Trunk)
	if !ok || a.OwnNumber || c.Emergency || anonymous(m) {
		return false
	}
	shown := h.shownNumber(c, t, a, m)
	if !h.diverted(m) {
		by, byRoute := ownDiversion(m, domainOf(t))
		if !byRoute || partyOf(m).Trunk == "" {
			return false
		}
		a.CallerID = userOf(by.URI)
	}
	if a.CallerID == shown {
		return false
	}
	a.OwnNumber = true
	c.Attempts = slices.Insert(c.Attempts, c.Attempt+1, a)
	return true
}

// addDiversion gives the INVITE to a trunk the diversions of m. Those of the home domain become
// one, with the served user's number. Others pass only if a trunk has written them.
func (b *IBCF) addDiversion(invite, m *sipmsg.Message, t *state.Trunk, a attempt) {
	var own, foreign []sipmsg.NameAddr
	fromTrunk, diverted := partyOf(m).Trunk != "", b.diverted(m)
	for i, entry := range diversionsOf(m) {
		u, _ := sipmsg.ParseURI(entry.URI)
		if !fromTrunk || diverted && (i == 0 || u.Host == b.cfg.Home.Domain || dialplan.HasUser(b.env.State(), u.AOR())) {
			own = append(own, entry)
		} else {
			foreign = append(foreign, entry)
		}
	}
	if diverted {
		reason := ""
		if len(own) > 0 {
			reason, _ = own[0].Params.Value("reason")
		}
		invite.AddNamed(service.DiversionHeader, diversion(sipURI(cmp.Or(a.CallerID, t.User, "unknown"), domainOf(t)), reason, max(1, service.CountDiversions(own...))))
	}
	for _, entry := range foreign {
		invite.AddNamed(service.DiversionHeader, entry.String())
	}
}

// divertByRoute adds the called number to Diversion if a route forwards it to another one.
func (b *IBCF) divertByRoute(c *call, a attempt, invite *sipmsg.Message) {
	st := b.env.State()
	t, ok := st.Trunk(a.Trunk)
	if !ok || !a.Forwards {
		return
	}
	service.AddDiversion(invite, diversion(sipURI(dialplan.Format(st, t, c.Number), domainOf(t)), "unconditional", 1))
}

// loops reports whether an outgoing call, which is not in the table yet, has been diverted too often.
func (b *IBCF) loops(c *call, m *sipmsg.Message) bool {
	count := service.CountDiversions(diversionsOf(m)...)
	if count == 0 || c.Emergency || partyOf(m).Trunk == "" {
		return false
	}
	alike := map[string]bool{} // by Call-ID, which the members of a group share
	c.diversionKey = hash(firstAddress(m, sipmsg.PAssertedIdentity).URI, cmp.Or(servedUser(m), c.Number))
	b.calls.eachActive(func(other *call) {
		if other.diversionKey == c.diversionKey && other.Answered == 0 && other.CallID != c.CallID {
			alike[other.CallID] = true
		}
	})
	return count > maxDiversions || len(alike) >= maxAlike
}

// ringsAlready reports whether another branch of a hunt is calling the same number, as when that is a
// member of a group and also the target of a member's forwarding. A phone refuses such a merged
// request itself (RFC 3261 §8.2.2.2), but a trunk gets another From tag for each.
func (b *IBCF) ringsAlready(r *transaction.Request, c *call) bool {
	return slices.ContainsFunc(b.calls.withCallID(c.CallID), func(other *call) bool {
		if other.Status != 0 || other.Number != c.Number || other.caller().RemoteTag != c.caller().RemoteTag || !transaction.InLeg(r.Message) {
			return false
		}
		pending := pendingRequest(r.Layer(), other.ID)
		return pending != nil && !pending.Cancelled()
	})
}
