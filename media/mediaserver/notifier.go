package mediaserver

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua/dialog"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

const (
	eventPackage     = "message-summary"
	maxExpires       = 10 * time.Minute
	maxSubscriptions = 20_000
	maxPerMailbox    = 16 // a further one replaces the oldest, whose phone has probably restarted
	rereadInterval   = 5 * time.Second
	maxRetries       = 8 // of a NOTIFY, after 1, 2, 4 ... s
	closeTimeout     = 2 * time.Second
)

// notifier serves subscriptions to message summaries (RFC 3842, RFC 6665).
type notifier struct {
	account dialog.Account
	send    func(*sipmsg.Message, func(dialog.Response))
	store   kv.Store
	log     *slog.Logger
	ctx     context.Context // ends at close
	cancel  func()
	wg      sync.WaitGroup // readers, and NOTIFYs without a response

	mu        sync.Mutex
	byTag     map[string]*subscription
	mailboxes map[string]*watched
}

// watched is a mailbox with subscriptions. One goroutine at a time reads it, so that an
// older summary cannot follow a newer one.
type watched struct {
	subscriptions  []*subscription // the oldest first
	reading, stale bool
}

type subscription struct {
	user    string
	event   string
	dialog  dialog.Dialog
	expires time.Time
	timer   *time.Timer
	summary string // the latest
	owed    bool   // a NOTIFY is due
	sending bool   // a NOTIFY has no final response yet

	failures int // of NOTIFYs in a row
	retry    *time.Timer
}

func newNotifier(account dialog.Account, send func(*sipmsg.Message, func(dialog.Response)), store kv.Store, log *slog.Logger) *notifier {
	ctx, cancel := context.WithCancel(context.Background())
	return &notifier{
		account: account, send: send, store: store, log: log, ctx: ctx, cancel: cancel,
		byTag: map[string]*subscription{}, mailboxes: map[string]*watched{},
	}
}

func (n *notifier) count() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.byTag)
}

// read returns the body of a NOTIFY, and whether the user has a mailbox.
func (n *notifier) read(user string) (summary string, exists bool, err error) {
	ctx, cancel := context.WithTimeout(n.ctx, readTimeout)
	defer cancel()
	b, err := voicemail.Open(ctx, n.store, user)
	if err != nil {
		return "", false, err
	}
	unheard, heard := b.Count()
	waiting := "no"
	if unheard > 0 {
		waiting = "yes"
	}
	_, domain, _ := strings.Cut(user, "@")
	// The message key of many phones dials the account.
	return fmt.Sprintf("Messages-Waiting: %s\r\nMessage-Account: sip:%s@%s\r\nVoice-Message: %d/%d (0/0)\r\n",
		waiting, RetrievalNumber, domain, unheard, heard), b.Enabled, nil
}

func (n *notifier) subscribe(r dialog.Request) {
	event, _ := r.Value(sipmsg.Event)
	if name, _, _ := strings.Cut(event, ";"); !strings.EqualFold(strings.TrimSpace(name), eventPackage) {
		refusal := r.Response(489, "", "")
		refusal.Add(sipmsg.AllowEvents, eventPackage)
		r.Respond(refusal)
		return
	}
	if r.ToTag() != "" {
		n.refresh(r)
		return
	}
	user := asserted(r.Message)
	if user == "" || !isOwn(r.Message, user) {
		r.Reply(403)
		return
	}
	summary, exists, err := n.read(user)
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case dialog.Contact(r.Message) == "":
		r.Reply(400)
	case err != nil || n.ctx.Err() != nil || len(n.byTag) >= maxSubscriptions:
		refusal := r.Response(503, "", "")
		refusal.RetryLater()
		r.Respond(refusal)
	case !exists:
		r.Reply(404)
	default:
		s := &subscription{user: user, event: event, dialog: dialog.Accept(r.Message), summary: summary}
		if w := n.mailboxes[user]; w != nil && len(w.subscriptions) >= maxPerMailbox {
			n.terminate(w.subscriptions[0], "rejected")
		}
		if n.mailboxes[user] == nil {
			n.mailboxes[user] = &watched{}
		}
		n.mailboxes[user].subscriptions = append(n.mailboxes[user].subscriptions, s)
		n.byTag[s.dialog.LocalTag] = s
		n.grant(s, r)
	}
}

// isOwn reports whether a SUBSCRIBE names no other user. Phones subscribe to their own
// address, or to the number at which they retrieve messages.
func isOwn(m *sipmsg.Message, user string) bool {
	if u, _ := sipmsg.ParseURI(m.RequestURI()); u.Params.Has("target") {
		return targetOf(u) == user
	}
	to, _ := m.To()
	name := func(aor string) string { name, _, _ := strings.Cut(aor, "@"); return strings.TrimPrefix(name, "sip:") }
	return slices.Contains([]string{name(user), VoicemailUser, RetrievalNumber, LoginNumber}, name(userAOR(to.URI)))
}

func (n *notifier) refresh(r dialog.Request) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch s := n.byTag[r.ToTag()]; {
	case s == nil || !s.dialog.Matches(r.Message):
		r.Reply(481)
	case !s.dialog.InOrder(r.Message):
		r.Reply(500)
	default:
		s.dialog.Refresh(r.Message)
		n.grant(s, r)
	}
}

// grant accepts a SUBSCRIBE and notifies. It has the mailbox read again, for a change that
// came before the subscription was listed, and for messages that have expired.
func (n *notifier) grant(s *subscription, r dialog.Request) {
	expires := maxExpires
	value, _ := r.Value(sipmsg.Expires)
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil {
		expires = min(expires, time.Duration(seconds)*time.Second)
	}
	ok := r.Response(200, "", s.dialog.LocalTag)
	ok.Add(sipmsg.Contact, n.account.Contact(sipmsg.UDP))
	ok.Add(sipmsg.Expires, strconv.Itoa(int(expires.Seconds())))
	r.Respond(ok)
	if expires == 0 {
		n.terminate(s, "timeout")
		return
	}
	if s.timer != nil {
		s.timer.Stop()
	}
	s.expires, s.owed = time.Now().Add(expires), true
	s.timer = time.AfterFunc(expires, func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		if !time.Now().Before(s.expires) {
			n.terminate(s, "timeout")
		}
	})
	n.flush(s)
	n.reread(s.user)
}

func (n *notifier) changed(user string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.reread(user)
}

func (n *notifier) reread(user string) {
	w := n.mailboxes[user]
	if w == nil {
		return
	}
	if w.stale = true; !w.reading {
		w.reading = true
		n.wg.Go(func() { n.watch(user, w) })
	}
}

// watch reads a mailbox until its subscriptions have its latest summary.
func (n *notifier) watch(user string, w *watched) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for w.stale && len(w.subscriptions) > 0 {
		w.stale = false
		n.mu.Unlock()
		summary, exists, err := n.read(user)
		if err != nil {
			n.log.Debug("read a message summary", "err", err)
			select {
			case <-time.After(rereadInterval):
			case <-n.ctx.Done():
			}
		}
		n.mu.Lock()
		if err != nil {
			w.stale = true
			continue
		}
		for _, s := range slices.Clone(w.subscriptions) {
			s.owed, s.summary = s.owed || summary != s.summary, summary
			if exists {
				n.flush(s)
			} else {
				n.terminate(s, "noresource")
			}
		}
	}
	w.reading = false
}

// flush sends the NOTIFY that is due, once the previous one has its response.
func (n *notifier) flush(s *subscription) {
	if s.owed && !s.sending && n.byTag[s.dialog.LocalTag] == s {
		n.notify(s, fmt.Sprint("active;expires=", max(1, int(time.Until(s.expires).Round(time.Second).Seconds()))))
	}
}

func (n *notifier) notify(s *subscription, state string) {
	m := n.account.Request(&s.dialog, "NOTIFY")
	m.Add(sipmsg.Event, s.event)
	m.AddNamed("Subscription-State", state)
	m.SetBody("application/simple-message-summary", []byte(s.summary))
	s.owed, s.sending = false, true
	if s.retry != nil {
		s.retry.Stop()
	}
	n.wg.Add(1)
	n.send(m, func(r dialog.Response) {
		if r.Status() < 200 {
			return
		}
		defer n.wg.Done()
		n.mu.Lock()
		defer n.mu.Unlock()
		n.notified(s, r.Status())
	})
}

// notified takes the final status of a NOTIFY (RFC 6665 §4.2.2).
func (n *notifier) notified(s *subscription, status int) {
	s.sending = false
	// These can be due to a failover or a broken connection.
	transient := slices.Contains([]int{430, 500, 503, 504}, status)
	switch {
	case n.byTag[s.dialog.LocalTag] != s:
	case transient && s.failures < maxRetries:
		s.owed = true
		s.retry = time.AfterFunc(time.Second<<s.failures, func() {
			n.mu.Lock()
			defer n.mu.Unlock()
			n.flush(s)
		})
		s.failures++
	case transient, status >= 480 && status <= 485, slices.Contains([]int{404, 405, 408, 410, 416, 489, 501, 604}, status):
		n.remove(s)
	default:
		s.failures = 0
		n.flush(s)
	}
}

func (n *notifier) terminate(s *subscription, reason string) {
	if n.remove(s) {
		n.notify(s, "terminated;reason="+reason)
	}
}

func (n *notifier) remove(s *subscription) bool {
	if n.byTag[s.dialog.LocalTag] != s {
		return false
	}
	delete(n.byTag, s.dialog.LocalTag)
	if s.timer != nil {
		s.timer.Stop()
	}
	if s.retry != nil {
		s.retry.Stop()
	}
	w := n.mailboxes[s.user]
	if w.subscriptions = slices.DeleteFunc(w.subscriptions, func(other *subscription) bool { return other == s }); len(w.subscriptions) == 0 {
		delete(n.mailboxes, s.user)
	}
	return true
}

// close tells the subscribers to subscribe again at once (RFC 6665 §4.1.3), and waits a
// moment for their responses.
func (n *notifier) close() {
	n.mu.Lock()
	n.cancel()
	for _, s := range n.byTag {
		n.terminate(s, "deactivated")
	}
	n.mu.Unlock()
	done := make(chan struct{})
	go func() { n.wg.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(closeTimeout):
	}
}
