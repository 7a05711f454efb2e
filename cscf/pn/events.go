package pn

import (
	"slices"
	"strings"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/service"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/service/pickup"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
)

// notifierConfig has what the owner's notifier and that of the lamps have in common.
func (p *PN) notifierConfig() notifier.Config {
	return notifier.Config{
		MessageAccount: service.MessageAccount(p.cfg.Home.Domain), MaxExpires: p.rules().Max,
		Do: func(_ string, fn func(*transaction.Layer, error)) { p.post(func() { fn(p.layer, nil) }) },
		After: func(d time.Duration, fn func()) func() {
			timer := time.AfterFunc(d, fn)
			return func() { timer.Stop() }
		},
		Send:       p.sendNotify,
		Credential: func(w notifier.Watcher) (state.Credential, bool) { return p.Directory.KnownCredential(w.IMPI) },
		SeesCallers: func(w notifier.Watcher, identity string) bool {
			return pickup.Allowed(p.Directory.State(), p.cfg.Home.Domain, w.IMPI, identity)
		},
	}
}

// subscribe answers an authenticated SUBSCRIBE or PUBLISH of an event that a PN serves, and reports whether m is one.
func (p *PN) subscribe(j *job, m *sipmsg.Message, a directory.Account) bool {
	event := notifier.EventOf(m)
	if event != notifier.RegEvent && event != notifier.SummaryEvent {
		return p.watch(j, m, a)
	}
	p.events.notifier.Reload(a.AOR)
	offer := offerTo(a.AOR, event, m.Top(sipmsg.RecordRoute))
	switch team := p.teamOf(m, a.AOR); {
	case m.ToTag() != "":
		p.events.notifier.Reroute(m, offer) // a flow may change, and its token expires
		p.events.notifier.Refresh(j.r, func(w notifier.Watcher) bool { return w == offer.Watcher })
	case p.watchesSelf(m, a.AOR):
		p.events.notifier.Subscribe(j.r, offer)
	case team != "":
		offer.Topic.Identity = team
		p.events.notifier.Subscribe(j.r, offer)
	default:
		p.refuse(j, 403)
	}
	return true
}

func offerTo(aor string, event notifier.Event, route ...string) notifier.Offer {
	return notifier.Offer{
		Watcher: notifier.Watcher{IMPI: aor}, Topic: notifier.Topic{Event: event, Identity: aor}, Contact: "<" + aor + ">", RecordRoute: route,
	}
}

// watchesSelf reports whether a SUBSCRIBE names its sender, or for a summary a voicemail number.
func (p *PN) watchesSelf(m *sipmsg.Message, aor string) bool {
	to, _ := m.To()
	named := p.Directory.Identity(to.URI)
	number, _, _ := strings.Cut(strings.TrimPrefix(named, "sip:"), "@")
	return named == aor || notifier.EventOf(m) == notifier.SummaryEvent &&
		slices.Contains([]string{service.VoicemailUser, service.OwnMailboxCode, service.AnyMailboxCode}, number)
}

// sendNotify sends a NOTIFY over its phone's latest flow. A flow ends with its PN, and the phone
// then registers another, so that failure is reported as 430 and ends no subscription.
func (p *PN) sendNotify(l *transaction.Layer, m *sipmsg.Message, done func(int)) {
	flow, ok := p.sealer.Open(flowtoken.PathScope, m.Top(sipmsg.Route))
	if !ok {
		if flow, ok = p.sealer.FlowOf(m); !ok {
			done(481)
			return
		}
		flow = p.latestFlow(m, p.Directory.KnownAccount(p.userOf(inDialog, m)), flow)
	}
	to, ok := p.deliver(m, flow)
	if !ok {
		done(430)
		return
	}
	l.Send(m, to, func(status int) {
		if status == 408 || status == 480 {
			status = 430
		}
		done(status)
	})
}

// watch answers an authenticated request for presence or a busy lamp, and reports whether m is one.
func (p *PN) watch(j *job, m *sipmsg.Message, a directory.Account) bool {
	event := notifier.EventOf(m)
	if event != notifier.PresenceEvent && event != notifier.DialogEvent {
		return false
	}
	watched := p.Directory.Identity(m.RequestURI())
	offer := offerTo(watched, event, m.Top(sipmsg.RecordRoute))
	switch offer.Watcher.IMPI = a.AOR; {
	case m.Method() == "SUBSCRIBE" && m.ToTag() != "":
		p.Calls.Lamps.Reroute(m, offer)
		p.Calls.Lamps.Refresh(j.r, func(w notifier.Watcher) bool { return w == offer.Watcher })
	case len(a.Contacts) == 0, m.Method() == "PUBLISH" && watched != a.AOR:
		p.refuse(j, 403)
	case m.Method() == "PUBLISH":
		p.Calls.Lamps.Publish(j.r, a.AOR)
	case watched == "":
		p.refuse(j, 404)
	case p.Directory.KnownAccount(watched).Password != nil:
		p.Calls.Lamps.Subscribe(j.r, offer)
	default:
		p.wg.Go(func() {
			if p.Directory.IsNoSubscriber(watched) {
				p.post(func() { p.refuse(j, 404) })
			} else {
				p.post(func() { p.Calls.Lamps.Subscribe(j.r, offer) })
			}
		})
	}
	return true
}

// teamOf returns the mailbox whose summary a member's SUBSCRIBE asks for; "" for any other SUBSCRIBE.
func (p *PN) teamOf(m *sipmsg.Message, sender string) string {
	to, _ := m.To()
	if named := p.Directory.Identity(to.URI); notifier.EventOf(m) == notifier.SummaryEvent && slices.Contains(p.events.membersOf(named), sender) {
		return named
	}
	return ""
}
