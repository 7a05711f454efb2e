package scscf

import (
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/hss"
	"bellwether/cscf/hss/ifc"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/service/notifier/mwi"
	"bellwether/cscf/service/registration"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

func newSummaries(c *CSCF) *mwi.Replica {
	return &mwi.Replica{
		State: c.core.State, After: c.core.After, Loaded: c.notifier.UpdateAll,
		Changed: func(mailbox string) { c.notifier.Update(watched{c}.IMPI(mailbox)) },
	}
}

// mailboxOf is "" for an identity without a mailbox.
func (c *CSCF) mailboxOf(identity string) string {
	st := c.core.State()
	if _, ok := st.VoicemailGroup(); !ok {
		return ""
	}
	if st.UserServices(identity).Mailbox() && c.subscriberOf(identity) == "" { // a ring group's
		return identity
	}
	return hss.MailboxOf(st, identity)
}

// summaryTopic returns what a SUBSCRIBE to message-summary watches. Phones address it to their own
// identity or to any voicemail number. The result is false for another subscriber's identity or
// a group's mailbox, unless the sender is a member.
func (c *CSCF) summaryTopic(m *sipmsg.Message, sender string) (notifier.Topic, bool) {
	u, _ := sipmsg.ParseURI(m.RequestURI())
	for _, named := range hss.Identities(u) {
		if impi := c.subscriberOf(named); impi != "" || c.mailboxOf(named) != "" {
			shares, _ := c.sharesMailbox(c.subscriberOf(sender), named)
			return notifier.Topic{Event: notifier.SummaryEvent, Identity: named}, shares
		}
	}
	return notifier.Topic{Event: notifier.SummaryEvent, Identity: sender}, true
}

// subscribesToMailbox serves a subscription to the sender's mailbox, and reports whether m is one.
// A mailbox takes precedence over terminating criteria.
func (c *CSCF) subscribesToMailbox(r *transaction.Request, m *sipmsg.Message, sender string) bool {
	if notifier.EventOf(m) != notifier.SummaryEvent {
		return false
	}
	topic, own := c.summaryTopic(m, sender)
	if !own || c.mailboxOf(topic.Identity) == "" {
		return false
	}
	c.serveSummary(r, m, sender)
	return true
}

// serveSummary answers a SUBSCRIBE to message-summary (RFC 3842), also for a user without a mailbox.
func (c *CSCF) serveSummary(r *transaction.Request, m *sipmsg.Message, sender string) {
	users := watched{c}
	w := notifier.Watcher{IMPI: users.IMPI(sender), Identity: sender}
	switch topic, own := c.summaryTopic(m, sender); {
	case !own || !users.MayWatch(w, topic):
		c.counters.Inc("watcher_forbidden")
		r.Reply(403, "", nil)
	default:
		c.notifier.Subscribe(r, c.offer(r.Message, w, topic))
	}
}

// notifyRegistered follows the 200 to a REGISTER.
func (c *CSCF) notifyRegistered(m *sipmsg.Message, p hss.Profile, did effect) {
	if !did.changed || did.left {
		return
	}
	st := c.core.State()
	hasMailbox := func(id state.Identity) bool { return st.UserServices(id.URI).Mailbox() }
	c.notifier.Registered(p.IMPI, m.CallID(), slices.ContainsFunc(p.Identities, hasMailbox))
}

// Mailbox implements notifier.Mailboxes.
func (c watched) Mailbox(identity string) notifier.Mailbox {
	mailbox := c.mailboxOf(identity)
	if mailbox == "" {
		return notifier.Mailbox{}
	}
	summary, known := c.summaries.Summary(mailbox)
	return notifier.Mailbox{Summary: summary, Exists: true, Unknown: !known}
}

// Phones implements notifier.Mailboxes.
func (c watched) Phones(impi string) (phones []notifier.Phone) {
	if g, assigned := c.core.State().Assignment(state.SCSCF, impi); assigned && g != c.cfg.Group { // a removed subscriber has no group
		return nil
	}
	c.users.mu.RLock()
	u := c.users.user(impi)
	c.users.mu.RUnlock()
	for _, a := range newestFlows(registration.Normal(u.Contacts)) {
		identities := u.Profile.Associated(a.Set)
		i := slices.IndexFunc(identities, func(id string) bool { return strings.HasPrefix(id, "sip") })
		if i < 0 || c.serverHasSummary(identities[i]) {
			continue
		}
		// The phone of a removed subscriber may have its lamp put out, but not see the next holder's.
		if _, served := c.users.find(identities[i:i+1], time.Now()); !served && c.mailboxOf(identities[i]) != "" {
			continue
		}
		phones = append(phones, notifier.Phone{Contact: a, Identity: identities[i], Sent: func(recordRoute []string) bool {
			flows, _ := c.splitByPhone(u.Contacts, c.pcscfIn(recordRoute).Binding)
			return slices.ContainsFunc(flows, func(flow contact) bool { return flow.URI == a.URI && flow.Set == a.Set })
		}})
	}
	return phones
}

// serverHasSummary reports whether an originating criterion gives a user's subscriptions to
// message-summary to an application server. One that takes any request is that of a proxy.
func (c *CSCF) serverHasSummary(identity string) bool {
	request := func(method, event string) *ifc.Request {
		m := sipmsg.NewRequest(method, identity)
		m.Add(sipmsg.Event, event)
		return &ifc.Request{Message: m, Case: ifc.Originating, Registered: true}
	}
	return slices.ContainsFunc(hss.Criteria(c.core.State(), identity), func(criterion *ifc.Criterion) bool {
		return criterion.Matches(request("SUBSCRIBE", string(notifier.SummaryEvent))) && !criterion.Matches(request("OPTIONS", ""))
	})
}
