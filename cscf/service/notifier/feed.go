package notifier

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
)

const (
	// feedTimeout is how long a feed is kept without a poll.
	feedTimeout = 10 * time.Second
	// recheckInterval bounds the delay of a change for which Changed is not called.
	recheckInterval = 30 * time.Second
)

// feeds are the topics that groups watch here, the own group among them.
type feeds struct {
	active  atomic.Bool // byGroup is not empty
	mu      sync.Mutex
	byGroup map[state.GroupID]*feed
}

// feed is this group's end of a poller's session.
type feed struct {
	session, seq uint64
	watches      map[Topic]*watch
	byIMPI       map[string][]Topic
	dirty        []Topic      // oldest first; may list topics that were dropped since
	profiles     *state.State // at the last scan
	woken        bool         // since the last poll
	stopTimeout  func()
}

type watch struct {
	impi     string
	reported string // digest of the last report
	recheck  time.Time
	dirty    bool
}

// Watched reports whether any group watches a user, and so whether Changed has an effect.
func (n *Notifier) Watched() bool { return n.feeds.active.Load() }

// Changed says that the state of a subscriber or of public identities may have changed.
// It does not block, and may be called with the locks of Users held.
func (n *Notifier) Changed(impi string, identities ...state.Identity) {
	if !n.Watched() {
		return
	}
	n.feeds.mu.Lock()
	defer n.feeds.mu.Unlock()
	for g, f := range n.feeds.byGroup {
		for _, t := range f.byIMPI[impi] {
			f.markDirty(t)
		}
		for _, id := range identities {
			for event := range packages {
				f.markDirty(Topic{event, id.URI})
			}
		}
		if len(f.dirty) > 0 && !f.woken {
			f.woken = true
			go func() { _, _ = n.query(g, request{Wake: true}) }() // if it is lost, the next tick polls
		}
	}
}

func (n *Notifier) answerPoll(_ context.Context, q request) (reply, error) {
	if q.Wake {
		n.wake(q.From)
		return reply{}, nil
	}
	f := n.advance(q)
	if f == nil {
		return reply{Reset: true}, nil
	}
	out, size := reply{More: true}, 0
	for i := 0; i < maxBatch && size < maxReplySize; i++ {
		t, ok := n.feeds.nextDirty(f)
		if out.More = ok; !ok {
			break
		}
		// The index is set before the state is read, so that no change is missed.
		impi := n.feeds.index(f, t, n.cfg.Users.IMPI(t.Identity))
		if r, recheck := n.report(t, impi, time.Now()); n.feeds.record(f, t, digest(r), recheck) {
			out.Reports, size = append(out.Reports, r), size+len(encode(r))
		}
	}
	return out, nil
}

// advance applies a poll to its feed; nil if the poll is out of sequence.
func (n *Notifier) advance(q request) *feed {
	fs := &n.feeds
	fs.mu.Lock()
	defer fs.mu.Unlock()
	f := fs.byGroup[q.From]
	if q.Seq != 0 && (f == nil || f.session != q.Session || f.seq+1 != q.Seq) {
		return nil
	}
	if f != nil {
		f.stopTimeout()
	}
	if q.Seq == 0 {
		f = &feed{
			session: q.Session, profiles: n.cfg.State(),
			watches: map[Topic]*watch{}, byIMPI: map[string][]Topic{},
		}
		fs.byGroup[q.From] = f
		fs.active.Store(true)
	}
	f.seq, f.woken = q.Seq, false
	f.stopTimeout = n.cfg.After(feedTimeout, func() { fs.remove(q.From) })
	for _, t := range slices.Concat(q.Drop, q.Add) {
		f.unindex(t)
		delete(f.watches, t)
	}
	for _, t := range q.Add {
		f.watches[t] = &watch{}
		f.markDirty(t)
	}
	if q.Scan {
		f.scan(n.cfg.State(), time.Now())
	}
	return f
}

// scan marks the topics that are due, or all after a change of any profile.
func (f *feed) scan(st *state.State, now time.Time) {
	all := !st.SameSubscribers(f.profiles)
	f.profiles = st
	for t, w := range f.watches {
		if all || !now.Before(w.recheck) {
			f.markDirty(t)
		}
	}
}

// markDirty queues a topic for the next poll, if the topic is watched.
func (f *feed) markDirty(t Topic) {
	if w := f.watches[t]; w != nil && !w.dirty {
		w.dirty, f.dirty = true, append(f.dirty, t)
	}
}

func (fs *feeds) nextDirty(f *feed) (Topic, bool) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for len(f.dirty) > 0 {
		t := f.dirty[0]
		f.dirty = f.dirty[1:]
		if w := f.watches[t]; w != nil && w.dirty {
			w.dirty = false
			return t, true
		}
	}
	return Topic{}, false
}

// index files a topic under its subscriber, and returns the subscriber: for "" the last known.
func (fs *feeds) index(f *feed, t Topic, impi string) string {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	w := f.watches[t]
	if w == nil {
		return impi
	}
	if impi != "" && impi != w.impi {
		f.unindex(t)
		w.impi, f.byIMPI[impi] = impi, append(f.byIMPI[impi], t)
	}
	return w.impi
}

func (f *feed) unindex(t Topic) {
	if w := f.watches[t]; w != nil {
		deleteFrom(f.byIMPI, w.impi, t)
	}
}

// record notes the digest of a topic's report, and returns whether it has changed.
func (fs *feeds) record(f *feed, t Topic, reported string, recheck time.Time) bool {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	w := f.watches[t]
	if w == nil {
		return false
	}
	changed := w.reported != reported
	w.reported, w.recheck = reported, recheck
	return changed
}

func (fs *feeds) remove(g state.GroupID) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	delete(fs.byGroup, g)
	fs.active.Store(len(fs.byGroup) > 0)
}

func (fs *feeds) stop() {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	for _, f := range fs.byGroup {
		f.stopTimeout()
	}
	fs.active.Store(false)
}
