package chain

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// Stage is an office whose phones are registered, with the numbers and mailboxes of its Site.
type Stage interface {
	// Do begins an action, and returns when its fault, if any, is over.
	Do(Action) (Damage, error)
	// Listen returns what each party sees, and hears for so long.
	Listen(time.Duration) map[string]View
	// HangUp ends all calls of a party; those that ring only if asked to.
	HangUp(party string, ringing bool)
	// Leftovers returns what the system still has of calls, and what the parties have found wrong with it.
	Leftovers() error
	// List returns the calls that have ended; for a user, the missed ones.
	List(missedBy string) ([]Listed, error)
	// Talks returns the calls in progress that are answered.
	Talks() ([]Talk, error)
	Messages(user string) (int, error)
	// Belongings names what a user has beside a phone and a name.
	Belongings(user string) ([]string, error)
}

// Damage is what a fault may cost beside time.
type Damage struct {
	Calls   bool     // those that are being set up or changed, or are at a mailbox, room or menu
	Parties []string // all their calls
	Ringing bool     // the ringing tone of calls that are being set up
}

// Pace says how quick a Stage is.
type Pace struct {
	Slack  time.Duration // from an action to the last of its effects
	Listen time.Duration
	// Patience is for a Stage in real time. A check may be repeated for so long, and a chain is over
	// as soon as nothing is left of it: the Stage has to wait for LastTimer after its last chain.
	Patience time.Duration
	Trace    func(format string, args ...any)
}

const (
	// faultGuard is the time that a fault's action has before a ring time ends.
	faultGuard = 9 * time.Second
	// Retransmission is the longest pause of SIP after an outage that is shorter than faultGuard.
	Retransmission = 4 * time.Second
	// LastTimer is how long a transaction may outlast its call.
	LastTimer = timerB + 3*time.Second
	// byeLifetime is how long a BYE waits for a phone that has lost its connection.
	byeLifetime = 2 * time.Minute
)

// Result is what has come of a script.
type Result struct {
	Done []Action // without the skipped ones; the last may have failed
	Err  error
	At   Action // after which it has failed, without its fault; zero: at the end
}

type player struct {
	*world
	stage    Stage
	began    time.Time
	damaged  bool
	byeWaits bool // for a phone that does not return
}

func (p *player) now() time.Duration { return time.Since(p.began) }

// Play carries a script out, and checks each step and what is left.
func Play(s Script, stage Stage, pace Pace) (r Result) {
	for _, user := range Users {
		for _, a := range s.Site.settings(user) {
			if _, err := stage.Do(a); err != nil {
				return Result{Err: fmt.Errorf("%v: %w", a, err)}
			}
		}
	}
	time.Sleep(pace.Slack)
	if s.Site[Web] != nil {
		return playVisits(s, stage.(WebStage), pace)
	}
	p := &player{world: newWorld(s.Site, pace), stage: stage, began: time.Now()}
	for _, a := range s.Actions {
		time.Sleep(p.awaitQuiet(p.now(), p.guard(a)) - p.now())
		if !p.possible(a) {
			continue
		}
		r.Done = append(r.Done, a)
		if err := p.step(a); err != nil {
			r.Err, r.At = fmt.Errorf("after %q:\n%w", a, err), Action{Party: a.Party, Verb: a.Verb, Target: a.Target, Value: a.Value}
			return r
		}
	}
	if err := p.finishChain(); err != nil {
		r.Err = fmt.Errorf("at the end:\n%w", err)
	}
	return r
}

// guard returns for how long an action may be under way.
func (w *world) guard(a Action) (d time.Duration) {
	if a.Fault != nil {
		d = faultGuard
	}
	if a.removes() || a.restores() {
		d += releaseTime + w.pace.Slack
	}
	return d
}

// awaitQuiet lets the ring times end that could come before or after an action with some guard.
func (w *world) awaitQuiet(now, guard time.Duration) time.Duration {
	for guard > 0 {
		t := first(w.timers, func(t *timer) bool { return !t.harmless && t.from < now+guard })
		if t == nil {
			break
		}
		now = w.settle(t.from) + w.pace.Listen
	}
	return now
}

func (p *player) step(a Action) error {
	from := p.now()
	p.pace.Trace("%v: %v", from, a)
	damage, err := p.stage.Do(a)
	if err != nil {
		return err
	}
	exposed := p.exposed(damage, a)
	p.begin(a, span{from, p.now()})
	for _, q := range p.parties {
		if l := q.current(); damage.Ringing && l != nil && l.call != nil {
			l.call.mayMiss180 = true
		}
	}
	if damage.Calls {
		time.Sleep(Retransmission - p.pace.Listen)
		if err := p.checkStreams(p.stage.Listen(p.pace.Listen)); err != nil {
			return err
		}
		p.giveUp(append(exposed, p.exposed(damage, a)...))
	}
	time.Sleep(p.settle(0) - p.now())
	if err := p.checkArrivals(p.stage, a); err != nil {
		return err
	}
	if a.Fault != nil && a.removes() {
		if err := p.endDisconnected(a.Target); err != nil {
			return err
		}
	}
	if doubtful := p.doubtful; doubtful != nil {
		if err := checkFormer(p.stage.Listen(0)); err != nil {
			return err
		}
		p.doubtful = nil
		p.giveUp(append(doubtful, p.exposed(Damage{}, a)...))
		time.Sleep(p.settle(0) - p.now())
	}
	if p.raced {
		p.raced = false
		time.Sleep(Retransmission)
		p.giveUp(p.exposed(Damage{}, a))
		time.Sleep(p.settle(0) - p.now())
	}
	until := p.now() + p.pace.Patience
	if t := p.nextTimer(); t != nil {
		until = min(until, t.from-2*p.pace.Listen-p.pace.Slack)
	}
	return p.retry(until, func() error { return p.compare(p.stage.Listen(p.pace.Listen)) })
}

// endDisconnected has a removed user's phone on TCP hang up if it is still in a call, once the other
// side has seen that end. A fault may have broken its connection, and as it cannot register over
// a new one, no BYE reaches it.
func (p *player) endDisconnected(user string) (err error) {
	if !slices.ContainsFunc(p.former[user], func(f formerPhone) bool { return p.site[f.name].Has("tcp") }) || checkFormer(p.stage.Listen(0)) == nil {
		return nil
	}
	if p.doubtful == nil && !p.raced {
		views := p.stage.Listen(p.pace.Listen)
		delete(views, Former(user))
		err = p.compare(views)
	}
	p.stage.HangUp(Former(user), true)
	time.Sleep(p.pace.Slack)
	p.byeWaits = true
	return err
}

// retry repeats a check that fails before some time.
func (p *player) retry(until time.Duration, check func() error) error {
	for {
		if err := check(); err == nil || p.now() >= until {
			return err
		}
		time.Sleep(p.pace.Listen / 4)
	}
}

// begin applies an action that has taken some time.
func (w *world) begin(a Action, took span) {
	w.event = span{took.from, took.to + w.pace.Slack}
	if a.Fault != nil {
		w.event.to, w.hadFault = w.event.to+Retransmission, true
		for _, t := range w.timers {
			t.to = max(t.to, w.event.to)
		}
	}
	earlier := len(w.misses)
	w.apply(a)
	if a.Fault != nil && a.removes() {
		w.mayBeUnknown(a.Target, w.misses[earlier:])
	}
	if a.Fault != nil {
		w.raced = w.raced || w.hasChangedPlan()
		w.interrupt()
	}
}

// exposed returns the parties whose calls a fault may have ended.
func (w *world) exposed(d Damage, a Action) (all []*party) {
	for _, p := range w.parties {
		unsettled := func(l *leg) bool { return !l.established() || l.peer.party == nil }
		if p.name == a.Party || slices.Contains(d.Parties, p.name) || slices.ContainsFunc(p.legs, unsettled) {
			all = append(all, p)
		}
	}
	return withPeers(all)
}

// withPeers adds those who are in a call with some parties.
func withPeers(parties []*party) []*party {
	for i := 0; i < len(parties); i++ {
		for _, l := range parties[i].legs {
			if l.peer != nil && l.peer.party != nil && !slices.Contains(parties, l.peer.party) {
				parties = append(parties, l.peer.party)
			}
		}
	}
	return parties
}

// giveUp has some parties hang up, and those who are in a call with them, and waits for the last timer.
func (p *player) giveUp(parties []*party) {
	p.damaged, parties = true, withPeers(parties)
	p.hangUpAll(parties)
	time.Sleep(LastTimer)
	p.hangUpAll(slices.DeleteFunc(slices.Clone(p.parties), func(q *party) bool { return len(q.legs) > 0 })) // a call may have rung anybody
	p.event = span{p.now(), p.now() + p.pace.Slack}
}

// hangUpAll ends the calls of the parties. Callers go first, so that no refusal moves a call on.
func (p *player) hangUpAll(parties []*party) {
	for _, ringing := range []bool{false, true} {
		p.event = span{p.now(), p.now() + p.pace.Slack}
		for _, q := range parties {
			p.hangUpLines(q)
			p.stage.HangUp(q.name, ringing)
		}
		time.Sleep(p.pace.Slack)
	}
}

func (w *world) hangUpLines(p *party) {
	for len(p.lines()) > 0 {
		w.end(p.lines()[0])
	}
}

func (p *player) finishChain() error {
	if err := p.checkTalks(p.stage); err != nil && !p.damaged {
		return err
	}
	p.pace.Trace("%v: all hang up", p.now())
	p.hangUpAll(p.parties)
	if p.byeWaits {
		time.Sleep(byeLifetime)
	}
	until := p.now() + LastTimer
	if p.pace.Patience == 0 {
		time.Sleep(LastTimer)
	}
	return p.retry(until, p.checkEnd)
}

func (p *player) checkEnd() error {
	if err := errors.Join(p.compare(p.stage.Listen(0)), p.stage.Leftovers()); err != nil || p.damaged {
		return err
	}
	return errors.Join(p.checkRecords(p.stage, p.began), p.checkMessages(p.stage))
}
