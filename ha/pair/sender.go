package pair

import "time"

// Content is the server's copy of a group, as it is after the newest item.
type Content interface {
	Digests() *Digests
	Bucket(bucket uint8) []Record
}

// Sender is the server's side of the stream of one group, while one epoch of
// it lasts. All times are of one Clock.
type Sender struct {
	epoch  uint64
	peer   bool          // there is a standby
	random func() uint64 // never 0

	// The stream.
	stream   uint64 // 0: there is none
	session  Session
	items    queue  // those after base
	base     uint64 // acknowledged
	sent     uint64 // newest that was sent
	last     uint64 // newest
	flight   int    // bytes of items after base that were sent
	kept     int    // bytes of changes after base
	heard    time.Time
	progress time.Time // base grew, or something new came when everything was acknowledged
	sentAt   time.Time // base grew, or the item after it was sent
	wentBack uint64    // where a reported gap was last answered; what was under way then may report it again
	retry    time.Duration
	full     bool // the standby's store takes no more
	gone     bool // its process is known to have ended, and nothing was heard since
	instance uint64
	holder   uint64 // the process that the cluster state found in sync; 0: not known

	// Resync and checks.
	todo     Set    // buckets that the standby lacks
	doing    int    // of these at the beginning
	asked    uint64 // number of the check that is not answered; 0: none
	verified bool   // a check of this stream matched and none failed since
	matched  time.Time
	checked  time.Time // when the last check was appended

	mismatches int
	deposed    uint64 // the epoch that replaced this one
	promises
	standing
}

// NewSender returns the sender of a group that this process serves from now
// on. peer says whether there is a standby, synced what the cluster state says
// of it.
func NewSender(now time.Time, epoch uint64, peer, synced bool, random func() uint64) *Sender {
	s := &Sender{epoch: epoch, random: random}
	s.SetPeer(now, peer, synced)
	return s
}

// SetPeer changes the standby. Promises that wait go on waiting, by the new
// one's rules.
func (s *Sender) SetPeer(now time.Time, peer, synced bool) {
	s.peer = peer
	s.drop()
	s.heard, s.full, s.gone, s.instance, s.holder = time.Time{}, false, false, 0, 0
	s.promises.restart()
	s.standing = newStanding(now, peer && synced)
}

// drop ends the stream. What was in it is not needed: the next one compares.
func (s *Sender) drop() {
	s.stream, s.session = 0, Session{}
	s.items, s.base, s.sent, s.last, s.flight, s.kept, s.wentBack = queue{}, 0, 0, 0, 0, 0, 0
	s.todo, s.doing, s.asked, s.verified = Set{}, 0, 0, false
	s.promises.restart()
}

// start begins a stream for the standby as it is now.
func (s *Sender) start(now time.Time, session Session, c Content) {
	s.drop()
	if s.instance != session.Instance { // what its predecessor was like says nothing of it
		s.pause, s.joinAt, s.instance = 0, time.Time{}, session.Instance
	}
	s.stream, s.session = s.random(), session
	s.progress, s.retry = now, firstRetry
	s.check(now, c)
}

func (s *Sender) check(now time.Time, c Content) {
	s.append(now, Item{Kind: Check, Epoch: s.epoch, Value: appendDigests(nil, c.Digests())}, false)
	s.asked, s.checked = s.last, now
}

func (s *Sender) append(now time.Time, it Item, change bool) {
	s.last++
	if s.base+1 == s.last {
		s.progress = now
	}
	s.items.push(queued{it, change})
	if change {
		s.kept += it.size()
	}
}

// Full reports that no more changes can be taken, since neither the standby
// acknowledges nor the cluster records that it does not.
func (s *Sender) Full() bool {
	return s.required() && (s.kept > RingBytes || s.promises.count() >= maxPromises)
}

// Deposed reports whether a later epoch is known to have begun.
func (s *Sender) Deposed() bool { return s.deposed != 0 }

// Append notes a change that was made to the group.
func (s *Sender) Append(now time.Time, it Item) {
	if s.stream == 0 {
		return
	}
	s.append(now, it, true)
	if s.kept > RingBytes && !s.required() {
		s.drop()
	}
}

// Ack takes note of where the standby is.
func (s *Sender) Ack(now time.Time, a *Ack, c Content) {
	if a.Epoch != s.epoch || !s.peer {
		return
	}
	s.heard, s.gone = now, false
	if a.Stream != s.stream || s.stream == 0 {
		older := a.Session.Instance == s.session.Instance && a.Session.Count <= s.session.Count
		if s.stream == 0 || !older {
			s.start(now, a.Session, c)
		}
		return
	}
	if a.Pos > s.last {
		return // not of this process's making
	}
	if s.full = a.Refused; a.Pos > s.base {
		s.acknowledge(a.Pos)
		s.progress, s.sentAt, s.retry = now, now, firstRetry
	} else if a.Gap && s.sent > s.base && s.wentBack != s.base+1 {
		s.wentBack = s.base + 1
		s.rewind()
	}
	if s.asked > 0 && a.Checked == s.asked {
		s.answered(now, a.Differ)
	}
	s.feed(now, c)
}

func (s *Sender) acknowledge(pos uint64) {
	for ; s.base < pos; s.base++ {
		q := s.items.pop()
		if s.sent > s.base {
			s.flight -= q.size()
		} else {
			s.sent++ // it had been sent before going back
		}
		if q.change {
			s.kept -= q.size()
		}
	}
}

// rewind sends again what is not acknowledged.
func (s *Sender) rewind() {
	s.sent, s.flight = s.base, 0
}

// answered takes the result of the check.
func (s *Sender) answered(now time.Time, differ Set) {
	s.asked = 0
	if differ.empty() {
		s.verified, s.matched, s.doing = true, now, 0
		return
	}
	if s.verified {
		s.mismatches++
	}
	s.verified = false
	s.todo.addAll(differ)
	s.doing = s.todo.Len()
	s.decide(now) // before it heals
}

// feed appends buckets that the standby lacks while there is room, and the
// check after them.
func (s *Sender) feed(now time.Time, c Content) {
	for !s.todo.empty() && s.items.bytes-s.flight < fillAhead {
		b := s.todo.first()
		s.todo.remove(b)
		s.append(now, Item{Kind: Begin, Bucket: b, Epoch: s.epoch}, false)
		for _, r := range c.Bucket(b) {
			s.append(now, Item{Kind: Put, Key: r.Key, Epoch: r.Epoch, Expires: r.Expires, Value: r.Value}, false)
		}
		s.append(now, Item{Kind: End, Bucket: b, Epoch: s.epoch}, false)
	}
	if s.asked == 0 && s.todo.empty() && (!s.verified || now.Sub(s.checked) >= CheckEvery) {
		s.check(now, c)
	}
}

// Held says which process the cluster state takes for a standby in sync. It holds
// all that was promised, so what it is found to lack at first came since, and is
// promised to nobody before it has that, too.
func (s *Sender) Held(process uint64) { s.holder = process }

// behind reports whether the standby lacks only what came before its stream.
func (s *Sender) behind() bool {
	return s.holder != 0 && s.session.Instance == s.holder && s.matched.IsZero()
}

// Gone says that the cluster takes the standby's process for ended.
func (s *Sender) Gone() { s.gone = true }

// Tick lets time pass.
func (s *Sender) Tick(now time.Time, c Content) {
	if s.stream != 0 {
		if s.sent > s.base && now.Sub(s.sentAt) >= s.retry+time.Duration(s.flight)*perByte {
			s.rewind()
			s.retry = min(2*s.retry, lastRetry)
		}
		s.feed(now, c)
	}
	s.decide(now)
}

// Next returns what is to be sent next, and whether there is anything while no
// more than window bytes are to be under way. What it returned counts as sent.
func (s *Sender) Next(now time.Time, group uint32, window int) (Data, bool) {
	d := s.Probe(group)
	if s.stream == 0 || s.deposed != 0 || now.Sub(s.heard) >= Missed {
		return d, false
	}
	bytes := 0
	for s.sent < s.last {
		q := s.items.at(int(s.sent - s.base))
		n := q.size()
		if s.flight > 0 && s.flight+n > window || bytes > 0 && bytes+n > MaxBatch {
			break
		}
		if s.flight == 0 {
			s.sentAt = now
		}
		d.Items = append(d.Items, q.Item)
		bytes += n
		s.flight += n
		s.sent++
	}
	return d, len(d.Items) > 0
}

// Probe returns a Data without items, for a heartbeat.
func (s *Sender) Probe(group uint32) Data {
	return Data{Group: group, Epoch: s.epoch, Stream: s.stream, For: s.session, Prev: s.sent, Last: s.last}
}

// Refused takes note that another epoch has begun, and reports whether that
// is news.
func (s *Sender) Refused(epoch uint64) bool {
	if epoch <= s.epoch || epoch <= s.deposed {
		return false
	}
	s.deposed = epoch
	return true
}

// Waiting reports whether time matters: something is under way or waits.
func (s *Sender) Waiting() bool {
	return s.base < s.last || s.promises.waiting() || s.joining || s.stream != 0 && !s.verified
}

// Backlog reports whether more is to be done than to send changes that nobody waits for.
func (s *Sender) Backlog() bool {
	_, awaited := s.uncovered()
	return s.due || s.sent < s.last && (awaited || !s.verified || s.items.bytes-s.flight >= MaxBatch)
}

// Position returns the newest number of the stream and what of it is
// acknowledged.
func (s *Sender) Position() (last, acked uint64) { return s.last, s.base }

// Progress returns how much of a resync is done, 0 to 1.
func (s *Sender) Progress() float64 {
	switch {
	case s.verified:
		return 1
	case s.doing == 0:
		return 0
	}
	return 1 - float64(s.todo.Len())/float64(s.doing)
}

// Matched returns when the digests last matched; zero: never.
func (s *Sender) Matched() time.Time { return s.matched }

// Mismatches returns how often digests differed that had been equal.
func (s *Sender) Mismatches() int { return s.mismatches }

// Connected reports whether the standby is heard.
func (s *Sender) Connected(now time.Time) bool { return s.stream != 0 && now.Sub(s.heard) < Missed }

// Standby returns the process that the stream is for; 0: there is none.
func (s *Sender) Standby() uint64 { return s.session.Instance }

// StandbyFull reports that the standby says that it cannot store more.
func (s *Sender) StandbyFull() bool { return s.full }

type queued struct {
	Item
	change bool
}

// queue is a first-in first-out list.
type queue struct {
	list  []queued
	begin int
	bytes int
}

func (q *queue) push(it queued) {
	q.list = append(q.list, it)
	q.bytes += it.size()
}

func (q *queue) at(i int) *queued { return &q.list[q.begin+i] }

func (q *queue) pop() queued {
	it := q.list[q.begin]
	q.list[q.begin] = queued{}
	q.bytes -= it.size()
	if q.begin++; q.begin > 64 && q.begin*2 > len(q.list) {
		n := copy(q.list, q.list[q.begin:])
		clear(q.list[n:])
		q.list, q.begin = q.list[:n], 0
	}
	return it
}

func (s Set) first() uint8 {
	for b := range Buckets {
		if s.has(uint8(b)) {
			return uint8(b)
		}
	}
	return 0
}
