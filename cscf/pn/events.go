package pn

import (
	"slices"
	"strings"
	"time"

	"bellwether/cscf/service"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv"
)

// A user's owner is the notifier of the user's registration state and message summary. The
// subscriptions are records of the user, so the next owner goes on with them.

const (
	// A scan finds what no request shows: users that have come from another owner, and expiries.
	scanInterval = time.Minute
	// scanDelay is how long the ring has to settle before the scan that follows a change.
	scanDelay = 3 * time.Second
)

// notifierConfig has what the owner's notifier and that of the lamps have in common.
func (p *PN) notifierConfig(mailboxes notifier.Mailboxes) notifier.Config {
	return notifier.Config{
		Mailboxes: mailboxes, MessageAccount: service.MessageAccount(p.cfg.Home.Domain), MaxExpires: p.rules().Max,
		Do: func(_ string, fn func(*transaction.Layer, error)) { p.post(func() { fn(p.layer, nil) }) },
		After: func(d time.Duration, fn func()) func() {
			timer := time.AfterFunc(d, fn)
			return func() { timer.Stop() }
		},
		Send: p.sendNotify,
	}
}

func (p *PN) startNotifier() {
	cfg := p.notifierConfig(owned{p})
	cfg.Users, cfg.Shared = owned{p}, notifierRecords{p}
	p.notifier, p.rescan = notifier.New(cfg), make(chan struct{}, 1)
	p.WatchShared(p.teamChanged)
}

// subscribe answers an authenticated SUBSCRIBE or PUBLISH of an event that a PN serves, and reports whether m is one.
func (p *PN) subscribe(j *job, m *sipmsg.Message, a account) bool {
	event := notifier.EventOf(m)
	if event != notifier.RegEvent && event != notifier.SummaryEvent {
		return p.watch(j, m, a)
	}
	p.notifier.Reload(a.aor)
	offer := offerTo(a.aor, event, top(m, sipmsg.RecordRoute))
	switch team := p.teamOf(m, a.aor); {
	case m.ToTag() != "":
		p.notifier.Reroute(m, offer) // a flow may change, and its token expires
		p.notifier.Refresh(j.r, func(w notifier.Watcher) bool { return w == offer.Watcher })
	case p.watchesSelf(m, a.aor):
		p.notifier.Subscribe(j.r, offer)
	case team != "":
		offer.Topic.Identity = team
		p.notifier.Subscribe(j.r, offer)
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
	named := p.identity(to.URI)
	number, _, _ := strings.Cut(strings.TrimPrefix(named, "sip:"), "@")
	return named == aor || notifier.EventOf(m) == notifier.SummaryEvent &&
		slices.Contains([]string{service.VoicemailUser, service.OwnMailboxCode, service.AnyMailboxCode}, number)
}

// sendNotify sends a NOTIFY over its phone's latest flow. A flow ends with its PN, and the phone
// then registers another, so that failure is reported as 430 and ends no subscription.
func (p *PN) sendNotify(l *transaction.Layer, m *sipmsg.Message, done func(int)) {
	flow, ok := p.sealer.open(pathScope, top(m, sipmsg.Route))
	if !ok {
		if flow, ok = p.flowOf(m); !ok {
			done(481)
			return
		}
		flow = p.latestFlow(m, p.knownAccount(p.userOf(inDialog, m)), flow)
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

// notifyRegistered follows a REGISTER that has changed the contacts of a, which is as before it.
func (p *PN) notifyRegistered(a account, callID string) {
	if slices.ContainsFunc(a.records, isNotifierRecord) {
		p.notifier.Update(a.aor)
	}
	p.notifier.Registered(a.aor, callID, slices.ContainsFunc(a.records, isMailboxRecord))
}

func isMailboxRecord(r kv.Record) bool { return strings.HasPrefix(r.Name, mediaserver.VoicemailPrefix) }

// mailboxChanged follows each write of records of a key that this PN owns.
func (p *PN) mailboxChanged(key string, changed []kv.Record) {
	if slices.ContainsFunc(changed, isMailboxRecord) {
		p.scanUser(key)
	}
}

// ringChanged asks for a scan. It does not block.
func (p *PN) ringChanged() {
	select {
	case p.rescan <- struct{}{}:
	default:
	}
}

func (p *PN) scanUsers() {
	for sleep(p.ctx, scanDelay) {
		p.notifier.UpdateAll() // which forgets the users of other owners
		for _, r := range p.ring.Select(func(_, name string) bool { return isPassword(name) }) {
			p.scanUser(r.Key)
		}
		select {
		case <-p.rescan:
		case <-time.After(scanInterval - scanDelay):
		case <-p.ctx.Done():
		}
	}
}

// scanUser updates a user's watchers and lamps now, and when a record expires before the next scan.
func (p *PN) scanUser(aor string) {
	records, _ := p.get(aor)
	if mailboxIn(records).Empty() && !slices.ContainsFunc(records, isNotifierRecord) {
		return
	}
	p.notifier.Update(aor)
	for _, r := range records {
		if r.TTL > 0 && r.TTL < scanInterval {
			time.AfterFunc(r.TTL+retryDelay, func() { p.notifier.Update(aor) })
		}
	}
}
