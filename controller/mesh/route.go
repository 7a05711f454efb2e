package mesh

import "time"

const (
	pingEvery = 50 * time.Millisecond
	// missed is after what time without other traffic the pings begin, and pingAtLeast how
	// often one is sent all the same, since the peer closes a silent connection.
	missed      = pingEvery * 3 / 2
	pingAtLeast = time.Second
	// doubt is after what time without an answer ways round are tried, and quiet
	// after what time one of them is taken. One lost packet of TCP costs 200 ms;
	// a transaction over UDP repeats after 500 ms, and should find the new way.
	doubt = 150 * time.Millisecond
	quiet = 250 * time.Millisecond
	// strange is doubt for a node that has not answered directly yet. When a
	// cluster starts, each process has its hands full with those that do.
	strange = 1500 * time.Millisecond
	// confirm is for how long a way round must answer, while the direct one does
	// not, before it is taken. Where the peer stands still, both are silent.
	confirm = 25 * time.Millisecond
	// settle is for how long the direct way must answer without a gap before it
	// is taken again.
	settle = 2 * time.Second
	// patience is how much longer than doubt and quiet at most is waited where
	// answers are late anyway, see slowness.
	patience  = 500 * time.Millisecond
	calmAfter = 5 * time.Second
	// late is a gap between two looks after which nobody is accused: this
	// process stood still itself.
	late = 150 * time.Millisecond
)

// route is one way to a node: the direct one, or round by another node. Times
// are on any clock that does not go back.
type route struct {
	answered time.Duration // when the newest ping that has an answer was sent
	since    time.Duration // from when on answers came without a gap
}

// heard takes an answer to a ping that was sent at a time.
func (r *route) heard(sent time.Duration) {
	if sent <= r.answered {
		return
	}
	if r.since == 0 || sent-r.answered > quiet {
		r.since = sent
	}
	r.answered = sent
}

// steady reports whether the route answers, and has for a time.
func (r *route) steady(now, d time.Duration) bool {
	return r.since != 0 && now-r.answered <= quiet && r.answered-r.since >= d
}

// choice is by which way a node is reached. It is pure.
type choice struct {
	direct route
	round  map[string]*route // by the node in between
	via    string            // "": the direct way
	looked time.Duration
	spoke  time.Duration // when other traffic last showed that the direct way works; 0: never
	floor  time.Duration // silence counts from here
	busy   time.Duration // how much more silence is allowed

	beat     time.Duration // arrival of the node's last heartbeat
	indirect time.Duration // last read from a connection on which heartbeats may be relayed

	idle      bool          // pinged only once a second, see mayIdle
	idleUntil time.Duration // when the path was last idle
	usedUntil time.Duration
}

func newChoice(now time.Duration) *choice {
	return &choice{round: make(map[string]*route), looked: now, floor: now}
}

// silent is for how long the direct way has not answered.
func (c *choice) silent(now time.Duration) time.Duration {
	return now - max(c.direct.answered, c.floor)
}

// delivered takes other traffic's proof, at now, that what was sent directly has arrived.
func (c *choice) delivered(sent, now time.Duration) {
	c.direct.heard(sent)
	if now-sent < missed {
		c.spoke = now
	}
}

// heartbeat takes a heartbeat of the node. One that is on time shows that the response to
// the one before has arrived, and directly so unless either may have been relayed.
func (c *choice) heartbeat(now time.Duration) {
	if now-c.beat < missed && c.beat-c.indirect > pingAtLeast {
		c.delivered(c.beat, now)
	}
	c.beat = now
}

// covered reports whether other traffic makes a ping of the direct way needless. Where
// answers are late the pings go on, since they measure by how much.
func (c *choice) covered(now time.Duration) bool {
	return !c.idle && c.via == "" && c.spoke != 0 && now-c.spoke < missed && c.silent(now) < doubt && c.busy < pingEvery
}

// period is how often to look: twice a beat once an answer is missing.
func (c *choice) period(now time.Duration) time.Duration {
	if c.via == "" && min(c.silent(now), now-c.spoke) < missed {
		return pingEvery
	}
	return pingEvery / 2
}

// answers reports whether the node answers by any way, however late answers are.
func (c *choice) answers(now time.Duration) bool {
	last := max(c.direct.answered, c.idleUntil)
	for _, r := range c.round {
		last = max(last, r.answered)
	}
	return c.idle || last != 0 && now-last <= quiet+c.busy
}

// doubtful reports whether ways round are to be tried.
func (c *choice) doubtful(now time.Duration) bool {
	allowed := doubt + c.busy
	if c.direct.since == 0 {
		allowed = strange
	}
	// Proof by the peer's pings is a beat old when it arrives; half of that is allowed for.
	return c.via != "" || min(c.silent(now), now-c.spoke+pingEvery/2) > allowed
}

// relayed reports whether the node is reached through a relay that works.
func (c *choice) relayed(now time.Duration) bool {
	return c.via != "" && c.round[c.via].steady(now, 0)
}

// look decides by which way the node is reached from now on, and reports
// whether that is another one than before. A silent node is left where it is:
// only one that answers by a way round, and not directly, is reached by that.
func (c *choice) look(now time.Duration) (changed bool) {
	if now-c.looked > late {
		c.floor = now
	}
	c.looked = now
	round := c.relayed(now)
	switch {
	case c.via != "" && (c.direct.steady(now, settle) || !round && c.direct.steady(now, confirm)):
		c.via = ""
		return true
	case round || c.via == "" && c.silent(now) <= quiet+c.busy:
		return false
	}
	best := ""
	for via, r := range c.round {
		// An answer from before the direct way fell silent says nothing.
		if r.since > c.direct.answered && r.steady(now, confirm) && (best == "" || via < best) {
			best = via
		}
	}
	if best == "" || best == c.via {
		return false
	}
	c.via = best
	return true
}

// slowness is how late answers came in the last seconds, of whatever node. On a
// machine that has no time, silence says less.
type slowness struct {
	worst time.Duration
	at    time.Duration
}

// answered takes note of an answer that took so long.
func (s *slowness) answered(now, took time.Duration) {
	if took >= s.left(now) {
		s.worst, s.at = took, now
	}
}

// left is the worst of before, which counts less with time.
func (s *slowness) left(now time.Duration) time.Duration {
	return s.worst - time.Duration(float64(s.worst)*min(1, float64(now-s.at)/float64(calmAfter)))
}

// allows is how much longer silence may be.
func (s *slowness) allows(now time.Duration) time.Duration { return min(2*s.left(now), patience) }
