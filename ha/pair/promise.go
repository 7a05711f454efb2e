package pair

import (
	"sort"
	"time"
)

// promise is a caller who waits for a change to be safe.
type promise struct {
	number uint64 // of the change in the stream; 0: it was before the stream
	seq    uint64 // of the change in the journal
	at     time.Time
	done   func(error)
}

// promises are those of one group, in the order of their changes.
type promises struct {
	disk     []promise // need the disk, and the standby if there is one in sync
	standby  []promise // need the standby, or to be written if none is in sync
	flushes  []promise // need the standby
	released uint64    // newest number in the stream that was released without the standby
}

// maxPromises is how many callers may wait for a standby.
const maxPromises = 32 << 10

func (p *promises) count() int { return len(p.disk) + len(p.standby) + len(p.flushes) }

func (p *promises) waiting() bool { return p.count() > 0 }

// restart takes note that numbers of the stream begin anew.
func (p *promises) restart() {
	for _, list := range [][]promise{p.disk, p.standby, p.flushes} {
		for i := range list {
			list[i].number = 0
		}
	}
	p.released = 0
}

// uncovered returns since when somebody has been waiting for the standby.
func (s *Sender) uncovered() (at time.Time, ok bool) {
	for _, list := range [][]promise{s.promises.disk, s.promises.standby, s.flushes} {
		i := sort.Search(len(list), func(i int) bool { return !s.covered(list[i].number) })
		if i < len(list) && (!ok || list[i].at.Before(at)) {
			at, ok = list[i].at, true
		}
	}
	return at, ok
}

// Promise notes that done waits for the change that was appended last and has
// the given seq in the journal. volatile says that the disk need not have it
// where the standby has.
func (s *Sender) Promise(now time.Time, seq uint64, volatile bool, done func(error)) {
	p := promise{s.last, seq, now, done}
	if volatile {
		s.promises.standby = append(s.promises.standby, p)
	} else {
		s.promises.disk = append(s.promises.disk, p)
	}
}

// Flush notes that done waits until the standby has everything up to now. It
// reports false if none is in sync.
func (s *Sender) Flush(now time.Time, done func(error)) bool {
	if s.view != in {
		return false
	}
	s.flushes = append(s.flushes, promise{s.last, 0, now, done})
	return true
}

// covered reports whether the standby has everything up to a number.
func (s *Sender) covered(number uint64) bool { return s.verified && number <= s.base }

// Acknowledged reports whether the items up to number wait for no standby.
func (s *Sender) Acknowledged(number uint64) bool { return !s.required() || s.covered(number) }

// Release returns who may be told that his change is safe, given the seq up
// to which the disk has all, and that up to which all was written: this outlives
// the process, though no power cut.
func (s *Sender) Release(durable, written uint64) (kept, lost []func(error)) {
	if s.deposed != 0 {
		return nil, nil
	}
	need := s.required()
	take := func(list *[]promise, safe func(promise) bool) {
		n := 0
		for _, p := range *list {
			if !safe(p) {
				break
			}
			n++
			if kept = append(kept, p.done); !need {
				s.released = max(s.released, p.number)
			}
		}
		clear((*list)[:n])
		if *list = (*list)[n:]; len(*list) == 0 {
			*list = nil
		}
	}
	take(&s.promises.disk, func(p promise) bool {
		return p.seq <= durable && (!need || s.covered(p.number))
	})
	take(&s.promises.standby, func(p promise) bool {
		if need {
			return s.covered(p.number)
		}
		return p.seq <= written
	})
	if need {
		take(&s.flushes, func(p promise) bool { return s.covered(p.number) })
		return kept, nil
	}
	for _, p := range s.flushes {
		lost = append(lost, p.done)
	}
	s.flushes = nil
	return kept, lost
}

// Inherit takes over who waits for a sender of the epoch before, when no other
// process has served the group in between.
func (s *Sender) Inherit(from *Sender) {
	s.promises, from.promises = from.promises, promises{}
	s.promises.restart()
}

// Fail returns everybody who waits, and forgets them.
func (s *Sender) Fail() []func(error) {
	var out []func(error)
	for _, list := range [][]promise{s.promises.disk, s.promises.standby, s.flushes} {
		for _, p := range list {
			out = append(out, p.done)
		}
	}
	s.promises = promises{}
	return out
}

// view is what the cluster state says of the standby.
type view uint8

const (
	unsure view = iota // a proposal is under way, or how one ended is not known
	in                 // it counts as in sync
	out                // it does not, for certain
)

// standing is whether the standby counts as in sync, and what is done about it.
type standing struct {
	view      view
	since     time.Time // of view
	joining   bool      // the view is out, but promises wait for the standby already
	proposing bool      // a proposal is under way
	proposal  bool      // that, or the next one
	due       bool      // there is a next one
	retryAt   time.Time // no proposal before
	joinAt    time.Time // a lost standby does not join before
	pause     time.Duration
	committed bool // as last seen in the state copy
	seen      time.Time
}

func newStanding(now time.Time, synced bool) standing {
	st := standing{view: out, since: now, committed: synced, seen: now}
	if synced {
		st.view = in
	}
	return st
}

// required reports whether nothing may be released without the standby.
func (s *standing) required() bool { return s.view != out || s.joining }

func (s *standing) become(now time.Time, v view) { s.view, s.since = v, now }

// Committed takes note of what the state copy says. It may be older than what
// this process knows from its own proposals.
func (s *Sender) Committed(now time.Time, synced bool) {
	if synced != s.committed {
		s.committed, s.seen = synced, now
	}
}

// trouble reports whether the standby has to be given up.
func (s *Sender) trouble(now time.Time) bool {
	silent := func(since time.Time, d time.Duration) bool {
		if since.Before(s.since) && s.view != unsure {
			since = s.since
		}
		return now.Sub(since) >= d
	}
	if s.stream != 0 && !s.verified && s.asked == 0 && !s.behind() {
		return true // it was found to differ
	}
	if at, ok := s.uncovered(); ok {
		patience := Patience
		if s.gone {
			patience = Hasty
		}
		since := at
		if s.progress.After(at) {
			since = s.progress
		}
		if silent(since, patience) || silent(at, Slowest) {
			return true
		}
	}
	return s.base < s.last && silent(s.progress, Absent) || silent(s.heard, Absent) || !s.verified && silent(s.since, Absent)
}

// decide does what has to be done about the standby.
func (s *Sender) decide(now time.Time) {
	if s.proposing || s.due || s.deposed != 0 || !s.peer {
		return
	}
	if s.committed != (s.view == in) && s.view != unsure && now.Sub(s.since) >= settling && now.Sub(s.seen) >= settling {
		// Somebody else took it out, or a proposal of an earlier process of
		// this node came late.
		s.joining = false
		s.become(now, unsure)
	}
	switch s.view {
	case in:
		if s.trouble(now) {
			s.lost(now)
			s.become(now, unsure)
			s.propose(now, false)
		} else if now.Sub(s.since) >= calm {
			s.pause = 0
		}
	case unsure:
		s.propose(now, s.verified && !s.full && s.covered(s.released) && !s.trouble(now))
	case out:
		switch {
		case !s.joining:
			if s.verified && !s.full && s.items.bytes <= nearlyDone && now.Sub(s.heard) < Recent && !now.Before(s.joinAt) {
				s.joining = true
				s.since = now
			}
		case s.covered(s.released) && !s.trouble(now):
			s.joining = false
			s.become(now, unsure)
			s.propose(now, true)
		case s.trouble(now):
			s.joining = false
			s.lost(now)
		}
	}
}

// lost makes a standby that was lost wait before it joins, longer each time but
// not at all the first time.
func (s *standing) lost(now time.Time) {
	s.joinAt = now.Add(s.pause)
	s.pause = min(max(2*s.pause, firstPause), lastPause)
}

func (s *standing) propose(now time.Time, synced bool) {
	if now.Before(s.retryAt) {
		return
	}
	s.proposal, s.due = synced, true
}

// Proposal returns what is to be proposed to the cluster now, if anything.
// Proposed has to follow.
func (s *Sender) Proposal() (synced, ok bool) {
	if !s.due {
		return false, false
	}
	s.due, s.proposing = false, true
	return s.proposal, true
}

// Proposed says how the proposal ended.
func (s *Sender) Proposed(now time.Time, err error) {
	if !s.proposing {
		return
	}
	s.proposing = false
	switch {
	case err != nil:
		s.retryAt = now.Add(retryPause)
		s.become(now, unsure)
	case s.proposal:
		s.become(now, in)
	default:
		s.become(now, out)
	}
}

// Synced reports whether the standby counts as in sync.
func (s *Sender) Synced() bool { return s.view == in }
