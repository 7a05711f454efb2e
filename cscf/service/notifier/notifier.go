// Package notifier is the notifier (RFC 6665) of an S-CSCF group or a PN, for the event packages
// reg (RFC 3680), presence (RFC 3856), dialog (RFC 4235) and message-summary (RFC 3842), and the
// compositor of published presence (RFC 3903).
//
// A subscription is a record of the group that accepted it. The state of the watched user
// is soft: the group polls every S-CSCF group for changes (poll.go), and those wake it when
// they have one (feed.go). State that the host has at hand is not polled (local.go).
// The package authenticates nobody and routes nothing.
//
// Invariants:
//   - A 200 or a NOTIFY leaves when its record is durable, so CSeq and version also rise
//     across a failover.
//   - A subscription has at most one NOTIFY in progress, and each has the full state.
//   - Nothing is polled while a group has no subscription that needs it.
//   - Locks are taken in the order Notifier.mu, those of Users, Mailboxes and Shared, feeds.mu.
//
// Failure modes: the users of a group that does not answer keep their state for
// groupTimeout; then they count as idle, and as open while they are assigned to the group.
// Requests beyond the limits are answered 500 with Retry-After, which a proxy passes on.
package notifier

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/role"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

// tickInterval is how often subscriptions expire and groups are polled.
const tickInterval = time.Second

// Config is what a Notifier needs of its host. State, After, Do and Query are those of role.Env.
// Without State and Query no group is polled, and without Users only message-summary is served.
type Config struct {
	Group state.GroupID
	Store ha.Store
	Users Users
	State func() *state.State
	After func(time.Duration, func()) (stop func())
	Do    func(callID string, fn func(*transaction.Layer, error))
	Query role.Sender
	// Send routes a NOTIFY, and calls done once with the final status.
	Send func(l *transaction.Layer, m *sipmsg.Message, done func(status int))

	Mailboxes      Mailboxes
	MessageAccount string        // the URI at which phones retrieve messages
	MaxExpires     time.Duration // 0: that of each package
	Shared         Shared        // if not nil, in place of Store
	// Moved, if not nil, reports whether a subscription belongs at another host by now.
	Moved func(Offer) bool
	// Credential, if not nil, returns the present one of a watcher; false if the host cannot tell.
	// Update ends the subscriptions that began under a revoked one.
	Credential func(Watcher) (state.Credential, bool)
	// SeesCallers reports whether a watcher may know who calls an identity. It is needed for the event dialog.
	SeesCallers func(w Watcher, identity string) bool
	// Groups, if not nil, lists the groups to poll, in place of the S-CSCF groups of State.
	Groups       func() []state.GroupID
	QueryTimeout time.Duration // 0: a second
}

// Users is what a group knows of users. Its methods are safe for concurrent use.
type Users interface {
	// IMPI returns the subscriber of a public identity; "" if unknown.
	IMPI(identity string) string
	// Registration returns the registration of an identity in this group; zero if none.
	Registration(identity string) Registration
	// Dialogs returns the calls of a subscriber in this group, in a stable order.
	Dialogs(impi, identity string) []Dialog
	// MayWatch reports whether a watcher is still entitled to a topic.
	MayWatch(w Watcher, t Topic) bool
}

// Notifier serves the subscriptions and publications of a group. It is safe for concurrent use.
type Notifier struct {
	cfg    Config
	ctx    context.Context // ends with Stop
	cancel context.CancelFunc

	began      time.Time
	lamps      sync.Map // *lamps by IMPI; written with mu held
	movesUntil atomic.Pointer[time.Time]

	feeds           feeds
	publications    *table[[]publication]  // by IMPI
	deregistrations *table[deregistration] // by public identity

	mu            sync.Mutex
	subscriptions map[string]*subscription   // by the key of the record
	owned         map[string][]*subscription // by the watcher's IMPI, unless that is ""
	resources     map[Topic]*resource
	pollers       map[state.GroupID]*poller
	stopTick      func() // nil: no tick is due
	polled        int    // resources that are not local

	queue        []string // IMPIs, see Update
	queued       map[string]bool
	updating     bool // the queue is being worked off
	movesChecked time.Time
	drained      func(Offer) bool // see Drain
}

// New returns a Notifier without records; see Load and Start.
func New(cfg Config) *Notifier {
	n := &Notifier{
		cfg: cfg, subscriptions: map[string]*subscription{}, owned: map[string][]*subscription{},
		began: time.Now(), queued: map[string]bool{}, drained: func(Offer) bool { return false },
		resources: map[Topic]*resource{}, pollers: map[state.GroupID]*poller{},
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.feeds.byGroup = map[state.GroupID]*feed{}
	n.publications = newTable[[]publication](cfg, publicationPrefix)
	n.deregistrations = newTable[deregistration](cfg, deregistrationPrefix)
	return n
}

// Load takes a record of the group. It ignores the records of other packages.
func (n *Notifier) Load(r ha.Record) error {
	switch {
	case strings.HasPrefix(r.Key, subscriptionPrefix):
		n.mu.Lock()
		defer n.mu.Unlock()
		return n.loadSubscription(r)
	case strings.HasPrefix(r.Key, lampPrefix):
		return n.loadLamps(r)
	case strings.HasPrefix(r.Key, publicationPrefix):
		return n.loadPublications(r)
	case strings.HasPrefix(r.Key, deregistrationPrefix):
		return n.deregistrations.load(r)
	}
	return nil
}

// Start resumes the loaded subscriptions, once Users is complete.
func (n *Notifier) Start() {
	n.ExpectMoves()
	n.tick()
	n.UpdateAll()
}

// Stop ends timers and queries.
func (n *Notifier) Stop() {
	n.cancel()
	n.feeds.stop()
	n.publications.stop()
	n.deregistrations.stop()
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.stopTick != nil {
		n.stopTick()
	}
}

// Subscriptions counts the subscriptions.
func (n *Notifier) Subscriptions() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.subscriptions)
}

func (n *Notifier) tick() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stopTick = nil
	if len(n.subscriptions) == 0 || n.ctx.Err() != nil {
		clear(n.pollers)
		return
	}
	n.startTicking()
	now := time.Now()
	n.checkMoves(now)
	for _, s := range n.subscriptions {
		if s.Owed || !now.Before(s.Expires) {
			n.reload(s.Watcher.IMPI)
			n.notify(s)
		}
	}
}

// startTicking polls all groups and schedules the next tick, unless one is due. mu is held.
func (n *Notifier) startTicking() {
	if n.stopTick == nil {
		n.stopTick = n.cfg.After(tickInterval, n.tick)
		n.pollAll()
	} else if len(n.pollers) == 0 {
		n.pollAll()
	}
}

// replyWhenStored returns the callback of a write, which answers a request and calls then.
func replyWhenStored(r *transaction.Request, edit func(*sipmsg.Message), then func()) func(error) {
	post := r.Layer().Env().Post
	return func(err error) {
		post(func() {
			switch {
			case err == nil:
				r.Reply(200, "", edit)
			case !errors.Is(err, ha.ErrNotServing): // else the successor answers a retransmission
				r.Reply(500, "Could Not Be Stored", nil)
			}
			then()
		})
	}
}
