package pn

import (
	"context"
	"slices"
	"sync"

	"bellwether/cscf/service/notifier"
	"bellwether/cscf/sipmsg"
	"bellwether/ha"
	"bellwether/ha/chord"
)

// In the first release with a ring, a phone's own PN is the notifier of message-summary: the owner
// forwards the SUBSCRIBE there, and announces each change. This file plays either part towards such a PN.

// announceMailbox tells the other PNs of a user's phones of a change of the mailbox.
func (p *PN) announceMailbox(aor string) {
	p.edge.handOver(aor)
	told := map[chord.Peer]bool{p.self: true}
	for _, c := range (owned{p}).account(aor).contacts {
		if pn := readToken(c.Path[0]).PN; !told[pn] {
			told[pn] = true
			p.sendTo(pn, queryPayload, query{Op: mailboxOp, Key: aor, Notifies: true})
		}
	}
}

// edgeNotifier serves this PN's phones whose owner does not. It implements notifier.Mailboxes.
type edgeNotifier struct {
	pn       *PN
	store    ha.Store
	notifier *notifier.Notifier

	mu      sync.Mutex
	fetches uint64
	users   map[string]fetched
}

type fetched struct {
	seq     uint64
	mailbox notifier.Mailbox
	phones  []notifier.Phone
}

func newEdgeNotifier(p *PN) *edgeNotifier {
	e := &edgeNotifier{pn: p, store: ha.Memory(), users: map[string]fetched{}}
	cfg := p.notifierConfig(e)
	cfg.Store = e.store
	e.notifier = notifier.New(cfg)
	return e
}

func anyOffer(notifier.Offer) bool { return true }

func (e *edgeNotifier) close() {
	e.notifier.Drain(anyOffer)
	e.notifier.Stop()
	_ = e.store.Close() // it has no disk
}

// subscribe answers a SUBSCRIBE for this PN's media server, whose sender an owner has asserted.
func (e *edgeNotifier) subscribe(j *job, m *sipmsg.Message, server flowToken) {
	p := e.pn
	sender, _ := sipmsg.ParseNameAddr(top(m, sipmsg.PAssertedIdentity))
	switch aor := p.identity(sender.URI); {
	case m.ToTag() != "":
		e.notifier.Refresh(j.r, func(w notifier.Watcher) bool {
			p.wg.Go(func() { e.changed(p.ctx, query{Key: w.IMPI}) }) // a message may have expired
			return true
		})
	case aor == "" || notifier.EventOf(m) != notifier.SummaryEvent || !p.watchesSelf(m, aor):
		p.refuse(j, 403)
	default:
		offer := offerTo(aor, notifier.SummaryEvent, p.recordRoute(scopeOf(m), server, m.Secure()), top(m, sipmsg.RecordRoute))
		offer.OwnRoutes = 1
		p.wg.Go(func() {
			e.fetch(p.ctx, aor)
			p.post(func() { e.notifier.Subscribe(j.r, offer) })
		})
	}
}

// changed takes a mailboxOp. It may block.
func (e *edgeNotifier) changed(ctx context.Context, q query) {
	if q.Notifies {
		e.handOver(q.Key)
		return
	}
	unseen := e.Mailbox(q.Key).Unknown
	e.fetch(ctx, q.Key)
	e.notifier.Update(q.Key)
	if unseen && e.Mailbox(q.Key).Empty() { // an earlier owner may have lit the lamps
		for _, phone := range e.Phones(q.Key) {
			e.notifier.Registered(q.Key, phone.CallID, true)
		}
	}
}

// handOver has a user's phones subscribe at the owner, which serves them by now.
func (e *edgeNotifier) handOver(aor string) {
	e.notifier.Deactivate(aor, anyOffer)
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.users, aor)
}

// fetch reads a user's records from the owner. If that fails, the next refresh tries again.
func (e *edgeNotifier) fetch(ctx context.Context, aor string) {
	e.mu.Lock()
	e.fetches++
	f := fetched{seq: e.fetches}
	e.mu.Unlock()
	records, err := e.pn.Get(ctx, aor)
	if err != nil {
		return
	}
	elsewhere := func(phone notifier.Phone) bool { return readToken(phone.Path[0]).PN != e.pn.self }
	f.mailbox, f.phones = mailboxIn(records), slices.DeleteFunc(e.pn.phonesOf(readAccount(aor, records)), elsewhere)
	e.mu.Lock()
	defer e.mu.Unlock()
	if f.seq > e.users[aor].seq {
		e.users[aor] = f
	}
}

func (e *edgeNotifier) Mailbox(aor string) notifier.Mailbox {
	e.mu.Lock()
	defer e.mu.Unlock()
	f, known := e.users[aor]
	f.mailbox.Unknown = !known
	return f.mailbox
}

func (e *edgeNotifier) Phones(aor string) []notifier.Phone {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.users[aor].phones
}
