// Package sms is the SMS centre and IP-SM-GW (TS 24.341). Each S-CSCF runs one [Centre], which
// takes the texts of its users and delivers those for them, to softphones as text/plain.
//
// It keeps no record of its own: texts are in the cluster state. It reaches no other network.
//
// Invariants:
//   - A text, and a handset's RP-ACK, are acknowledged when Raft has committed them.
//   - A subscriber has one delivery at a time, of the oldest text that the phone can take.
//   - A delivery is repeated only when its acknowledgement is overdue, also by a successor, or
//     when its phone has refused it, or is gone and its transaction has ended.
//   - Nothing is logged.
//
// Failure modes: without a quorum, texts are refused as a temporary failure, and each subscriber's
// deliveries pause after one. Each refusal is counted by its cause.
package sms

import (
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"bellwether/controller/state"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/transaction"
	"bellwether/ha"
)

// sweepEvery is the period of the search for expired texts, while any text waits.
const sweepEvery = time.Minute

// Config is what a Centre needs of its S-CSCF.
type Config struct {
	Group      state.GroupID
	Domain     string
	OutsideHSS bool
	Clock      *ha.SteadyClock // by which texts expire; nil: the time of day

	// State, Propose, After and Do are those of role.Env.
	State   func() *state.State
	Propose func(cmd state.Command, done func(state.Result, error))
	After   func(d time.Duration, fn func()) (stop func())
	Do      func(callID string, fn func(*transaction.Layer, error))

	// NextHop follows the top Route of a request.
	NextHop func(*sipmsg.Message) (transaction.Peer, error)
	// Phones returns those of a subscriber that are registered at this group.
	Phones func(impi string) []Phone
	Count  func(event string)
}

// Centre is the SMS centre of one group. It is safe for concurrent use.
type Centre struct {
	cfg        Config
	stopped    atomic.Bool
	seen       atomic.Uint64 // the last message that StateChanged knows
	sweeping   atomic.Bool   // a sweep is scheduled
	committing atomic.Int32  // submissions

	mu         sync.Mutex
	deliveries map[string]*delivery // by IMPI
}

// New returns a centre; see Start.
func New(cfg Config) *Centre { return &Centre{cfg: cfg, deliveries: map[string]*delivery{}} }

// Start takes over from a predecessor, whose deliveries may be under way. The registrations
// must be loaded.
func (c *Centre) Start() {
	dir := c.directory()
	c.seen.Store(dir.State.LastSMS())
	for impi := range c.recipients(dir, 0) {
		c.update(impi, func(d *delivery) { d.inherited = true })
	}
	c.scheduleSweep()
}

// Stop ends the deliveries.
func (c *Centre) Stop() { c.stopped.Store(true) }

// StateChanged delivers what is new in the cluster state. It does not block.
func (c *Centre) StateChanged() {
	dir := c.directory()
	if seen := c.seen.Swap(dir.State.LastSMS()); seen != dir.State.LastSMS() {
		c.cfg.After(0, func() { c.deliverAfter(dir, seen) })
	}
}

// Registered follows the 200 to a REGISTER of a subscriber.
func (c *Centre) Registered(impi string) {
	if dir := c.directory(); dir.State.SMSCount() > 0 && len(dir.waiting(impi)) > 0 {
		c.alert(strings.Clone(impi))
	}
}

func (c *Centre) directory() Directory {
	return Directory{State: c.cfg.State(), Domain: c.cfg.Domain, OutsideHSS: c.cfg.OutsideHSS}
}

// recipients are this group's users who have a message after an ID.
func (c *Centre) recipients(dir Directory, after uint64) map[string]bool {
	users := map[string]bool{}
	for m := range dir.State.WaitingSMS(after) {
		impi := dir.Holder(m.Queue)
		if group, _ := dir.State.Assignment(state.SCSCF, impi); group == c.cfg.Group {
			users[impi] = true
		}
	}
	return users
}

func (c *Centre) deliverAfter(dir Directory, after uint64) {
	for impi := range c.recipients(dir, after) {
		c.update(impi, nil)
	}
	c.scheduleSweep()
}

func (c *Centre) scheduleSweep() {
	if c.cfg.State().SMSCount() == 0 || c.sweeping.Swap(true) {
		return
	}
	c.cfg.After(sweepEvery, func() {
		if !c.stopped.Load() {
			c.sweeping.Store(false)
			c.expire()
			c.deliverAfter(c.directory(), 0)
		}
	})
}

// expire is the job of the oldest S-CSCF in service. It leaves a last delivery its time.
func (c *Centre) expire() {
	st, now := c.cfg.State(), time.Now()
	for g := range st.Groups() {
		if g.Kind == state.SCSCF && g.ID < c.cfg.Group && st.Served(g.ID) {
			return
		}
	}
	var due []*state.SMS
	for m := range st.WaitingSMS(0) {
		if c.expired(m, now, ackTimeout) && len(due) < state.MaxSMSPerCommand {
			due = append(due, m)
		}
	}
	if len(due) > 0 {
		c.end(due, state.SMSExpired, func(err error) {
			if err == nil && !c.stopped.Load() {
				c.expire()
			}
		})
	}
}

// expired reports whether a text is older than its validity and a grace.
func (c *Centre) expired(m *state.SMS, now time.Time, grace time.Duration) bool {
	return c.cfg.Clock.Cutoff(now, time.Duration(m.Until-m.At)*time.Second+grace).Unix() >= m.At
}

func (c *Centre) end(messages []*state.SMS, outcome state.SMSOutcome, done func(error)) {
	c.cfg.Propose(state.Command{SMS: conclude(messages, outcome, time.Now())}, func(r state.Result, err error) {
		for range r.N {
			c.cfg.Count("sms_" + string(outcome))
		}
		done(err)
	})
}
