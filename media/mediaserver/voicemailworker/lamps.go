package voicemailworker

import (
	"slices"
	"time"

	"bellwether/cscf/routing/token"
	"bellwether/cscf/service"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/service/notifier/document"
	"bellwether/cscf/service/notifier/mwi"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
	"bellwether/media/mediaserver/voicemail"
)

// lamps publishes the message counts of a store to the S-CSCFs. Until mwi.Schema it also serves the
// subscriptions, which an S-CSCF forwards then.
type lamps struct {
	store     *store
	domain    string
	publisher *mwi.Publisher
	notifier  *notifier.Notifier
}

// startLamps must precede the first write to the store.
func startLamps(s *store, domain string) *lamps {
	env, l := s.env, &lamps{store: s, domain: domain}
	l.notifier = notifier.New(notifier.Config{
		Group: env.Group.ID, Store: env.Store, After: env.After, Do: env.Do,
		Mailboxes: l, MessageAccount: service.MessageAccount(domain),
		Moved: func(notifier.Offer) bool { return env.State().Schema() >= mwi.Schema },
		Send: func(layer *transaction.Layer, m *sipmsg.Message, done func(int)) {
			if scscf, ok := env.Sealer.Open(m.RouteUser()); ok {
				layer.Send(m, transaction.Peer{Group: scscf.Group}, done)
			} else {
				done(481)
			}
		},
	})
	env.Store.Range(env.Group.ID, func(r ha.Record) bool {
		if err := l.notifier.Load(r); err != nil {
			env.Log.Error("load a record", "key", r.Key, "err", err)
		}
		return true
	})
	l.notifier.Start()
	l.publisher = mwi.NewPublisher(mwi.Config{
		Group: env.Group.ID, State: env.State, Serving: env.Serving, After: env.After, Query: env.Query,
		Read: l.read, Changed: l.notifier.Update,
		Members: func(mailbox string) []string { return voicemail.MembersOf(s.records(mailbox)) },
	}, s.users())
	s.written = l.publisher.Refresh
	return l
}

func (l *lamps) stop() {
	l.publisher.Stop()
	l.notifier.Stop()
}

// changed follows each write of a key, without mu.
func (s *store) changed(key string) {
	if s.written != nil && isUser(key) {
		s.written(key)
	}
}

func (l *lamps) read(mailbox string) (document.Summary, time.Duration) {
	if voicemail.IsSetAside(mailbox) {
		return document.Summary{}, 0
	}
	return voicemail.Summary(l.store.records(mailbox))
}

// Mailbox implements notifier.Mailboxes.
func (l *lamps) Mailbox(mailbox string) notifier.Mailbox {
	summary, _ := l.read(mailbox)
	return notifier.Mailbox{Summary: summary, Exists: true}
}

// Phones implements notifier.Mailboxes. Only the S-CSCFs know any.
func (*lamps) Phones(string) []notifier.Phone { return nil }

// subscribe answers a SUBSCRIBE from an S-CSCF, which has authorised it and asserts the mailbox.
func (l *lamps) subscribe(r *transaction.Request) {
	m, env := r.Message, l.store.env
	switch {
	case m.ToTag() != "":
		l.notifier.Refresh(r, func(notifier.Watcher) bool { return true })
	case notifier.EventOf(m) != notifier.SummaryEvent:
		r.Reply(489, "", nil)
	default:
		asserted, _ := m.Value(sipmsg.PAssertedIdentity)
		mailbox, _ := sipmsg.ParseNameAddr(asserted)
		own := "<sip:" + env.Sealer.Seal(token.Token{Mode: token.Dialog, Group: env.Group.ID}) + "@" + l.domain + ";lr>"
		routes := slices.AppendSeq([]string{own}, m.Elements(sipmsg.RecordRoute))
		l.notifier.Subscribe(r, notifier.Offer{
			Watcher: notifier.Watcher{IMPI: mailbox.URI}, Topic: notifier.Topic{Event: notifier.SummaryEvent, Identity: mailbox.URI},
			Contact: "<" + service.RetrievalURI(l.domain) + ">", RecordRoute: routes, OwnRoutes: len(routes),
		})
	}
}
