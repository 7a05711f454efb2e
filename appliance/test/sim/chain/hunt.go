package chain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	forwardTime   = time.Minute // until the mailbox of a user who forwards
	maxDiversions = 5
	// A phone that does not respond holds up the next step for silentTime, and a caller for whom there is none for timerB.
	silentTime    = 6 * time.Second
	reconnectTime = 13 * time.Second // in place of silentTime, where a fault may have broken the connection
	replacedTime  = 3 * time.Second  // until a call ends that a phone has failed to replace
	recallTime    = 2 * time.Second  // after a failed transfer, in which the transferor's BYE counts as earlier
	timerB        = 32 * time.Second
	timerC        = 3 * time.Minute
)

// call is a caller's wait for an answer.
type call struct {
	caller     *leg
	target     string
	name       string // that the caller had when it began
	transferor *party // nil: none, or the menu
	recall     bool   // it returns to the transferor
	wasHeld    bool   // by the transferor, before the transfer
	replaces   *leg   // of the transferor, with a phone that ignores Replaces
	merged     bool   // two of its branches have reached a party at once
	mayMiss180 bool   // the network has lost packets, and no RFC has a 180 repeated
	root       *hunt
	rung       []*party
	declined   []*party
	began      time.Duration
	timer      *timer
}

// cause is why a step has ended. The greater one describes a step that has several.
type cause int

const (
	unreachable cause = iota + 1
	busy
	noAnswer
)

type step struct {
	on      cause // 0: any
	phones  bool
	targets []string
	members bool // no mailbox answers for the targets
	ring    time.Duration
}

// hunt is a call's way through the services of one number.
type hunt struct {
	call      *call
	parent    *hunt
	number    string
	member    bool
	diverters []string

	planned string // the steps at its start
	steps   []step
	step    step
	cause   cause // of the number's own phones or members
	refusal cause // of the present step
	pending int
	latest  time.Duration // by which the branches that have ended are over
	legs    []*leg
	hunts   []*hunt
	timers  []*timer
	over    bool

	refusedSRTP bool // a phone has refused the caller's
}

// dial begins a call of a leg.
func (w *world) dial(c *call) {
	c.caller.remote = Dialled("", c.target) // an outside party's calls come from another domain
	c.caller.call, c.began = c, w.event.from
	if h := w.holders[c.caller.user()]; h != nil {
		c.name = h.name
	}
	c.timer = w.after(timerC, 10*time.Second, func() { w.fail(c) })
	c.root = &hunt{call: c, steps: []step{{targets: []string{c.target}}}}
	w.advance(c.root)
}

func (w *world) hasMailbox(user string) bool {
	return w.holders[user] != nil && w.holders[user].mailbox
}

// isCaller reports whether a target is the caller, as far as the office knows.
func (c *call) isCaller(target string) bool { return UserOf(c.caller.party.name) == target }

func (c *call) isTransferor(user string) bool {
	return c.transferor != nil && UserOf(c.transferor.name) == user
}

// plan returns the steps for a number, as the manual has them.
func (w *world) plan(h *hunt) []step {
	switch h.number {
	case Group, Route:
		return w.groupPlan(h)
	}
	if IsOutside(h.number) || h.call.replaces != nil {
		return []step{{phones: true}}
	}
	s, c := w.services[h.number], h.call
	putThrough := c.isCaller(s["forward"]) || c.isTransferor(s["forward"])
	switch {
	case s["forward"] != "" && !putThrough:
		return w.thenMailbox(h, step{targets: []string{s["forward"]}})
	case s["dnd"] != "":
		if h.cause = busy; h.member {
			return nil
		}
		return w.thenMailbox(h, step{targets: []string{s["forward-busy"]}})
	}
	phones := step{phones: true, members: true, targets: []string{s["also-ring"]}}
	if h.member {
		return []step{phones}
	}
	if w.hasMailbox(h.number) || s["forward-no-answer"] != "" {
		phones.ring = RingTime
	}
	return w.thenMailbox(h, phones,
		step{on: busy, targets: []string{s["forward-busy"]}},
		step{on: noAnswer, targets: []string{s["forward-no-answer"]}},
		step{on: unreachable, targets: []string{cmp.Or(s["forward-unreachable"], s["forward-no-answer"])}})
}

// hasChangedPlan reports whether a call's services have been edited since it arrived. A standby would
// go on with the new ones.
func (w *world) hasChangedPlan() bool {
	return slices.ContainsFunc(w.hunts(), func(h *hunt) bool {
		return h.parent != nil && !h.over && fmt.Sprint(w.fixed(w.plan(new(*h)))) != h.planned
	})
}

// fixed keeps those who are gone when a plan is made out of it, also if they are restored.
func (w *world) fixed(steps []step) []step {
	for i, s := range steps {
		steps[i].targets = slices.Clone(s.targets)
		for j, target := range s.targets {
			if w.leadsNowhere(target) {
				steps[i].targets[j] = gonePrefix
			}
		}
	}
	return steps
}

func (w *world) groupPlan(h *hunt) (steps []step) {
	members, habits := w.members[h.number], w.site[h.number]
	together := len(members)
	if habits.Has("linear") {
		together = 1
	}
	for some := range slices.Chunk(members, together) {
		steps = append(steps, step{targets: some, members: true, ring: RingTime})
	}
	if !h.member {
		steps = append(steps, step{targets: []string{w.overflow[h.number]}})
	}
	return steps
}

func (w *world) thenMailbox(h *hunt, steps ...step) []step {
	if h.member || !w.hasMailbox(h.number) {
		return steps
	}
	for i := range steps {
		steps[i].ring = cmp.Or(steps[i].ring, forwardTime)
	}
	return append(steps, step{targets: []string{MailboxPrefix + h.number}})
}

// advance takes the next step, or tells the parent that there is none.
func (w *world) advance(h *hunt) {
	h.steps = slices.DeleteFunc(h.steps, func(s step) bool { return h.cause != 0 && s.on != 0 && s.on != h.cause })
	switch {
	case len(h.steps) > 0:
	case h.parent == nil:
		w.fail(h.call)
		return
	default:
		h.over = true
		if h.cause == busy { // its caller gets 486 or 480
			w.refused(h.parent, busy)
		} else {
			w.refused(h.parent, unreachable)
		}
		return
	}
	h.step, h.steps, h.refusal, h.pending, h.latest = h.steps[0], h.steps[1:], 0, 1, 0
	if h.step.ring > 0 {
		h.timers = append(h.timers, w.after(h.step.ring, w.pace.Slack/2, func() { w.next(h, noAnswer) }))
	}
	for _, p := range slices.Concat(w.parties, w.staleContacts(h.number)) {
		if h.step.phones && UserOf(p.name) == h.number && !p.removed {
			h.pending++
			w.offer(h, p)
		}
	}
	for _, outside := range []bool{true, false} { // a member rings on when the also-ring of another ends
		for _, target := range h.step.targets {
			if target != "" && !h.over && IsOutside(target) == outside {
				w.try(h, target)
			}
		}
	}
	w.refused(h, unreachable) // the one that was pending while the others began
}

// ringingFor returns the leg that a call rings, or nil.
func (p *party) ringingFor(c *call) *leg {
	return first(p.legs, func(l *leg) bool { return l.ringing != nil && l.ringing.call == c })
}

// goesOnWithout reports whether a refusal leads to a step that the other branch of the call has not.
func (h *hunt) goesOnWithout(other *hunt) bool {
	for shared := other; shared != nil; shared = shared.parent {
		if shared == h {
			return false
		}
	}
	return len(h.steps) > 0 || h.parent.goesOnWithout(other)
}

func (p *party) hasCallWith(other *party) bool {
	return first(p.legs, func(l *leg) bool { return l.remote == UserOf(other.name) }) != nil
}

// user returns the user or the outside party of a leg, and "" for a service.
func (l *leg) user() string {
	if l.party == nil {
		return ""
	}
	return UserOf(l.party.name)
}

func (w *world) offer(h *hunt, p *party) {
	c := h.call
	merges := p.ringingFor(c) != nil && !p.habits.Has("takes-merged")
	if l := p.ringingFor(c); l != nil && l.since == w.event.from && (merges || p.habits.Has("single") || p.refuses(c)) {
		c.merged, w.raced = true, w.raced || h.goesOnWithout(l.ringing) || l.ringing.goesOnWithout(h)
	}
	if l := p.incoming(); l != nil && l.ringing.call != c && p.habits.Has("single") {
		w.raced = w.raced || l.since == w.event.from || w.mayTimeOut(l.ringing)
	}
	switch {
	case w.isBusy(UserOf(p.name)) && !c.isTransferor(UserOf(p.name)):
		w.refused(h, busy)
	case p.unplugged:
		h.timers = append(h.timers, w.after(0, w.patience(h, p), func() { w.refused(h, unreachable) }))
	case p.habits.Has("single") && len(p.legs) > 0, p.refuses(c):
		w.refused(h, busy)
	case !w.compatible(c.caller.party, p):
		h.refusedSRTP = c.caller.party.habits.Has("srtp")
		w.refused(h, unreachable)
	case merges:
		w.refused(h, unreachable)
	default:
		l := p.addLeg()
		l.ringing, h.legs, c.rung = h, append(h.legs, l), append(c.rung, p)
		l.remote, l.since = c.caller.user(), w.event.from
		w.limitRinging(l)
	}
}

// mayTimeOut reports whether a step may end within the present event, as while the menu speaks.
func (w *world) mayTimeOut(h *hunt) bool {
	due := func(t *timer) bool { return t.from < w.event.to && slices.Contains(w.timers, t) }
	return h != nil && (slices.ContainsFunc(h.timers, due) || w.mayTimeOut(h.parent))
}

// limitRinging has a phone refuse a call that has rung for as long as its habit says.
func (w *world) limitRinging(l *leg) {
	if d, err := time.ParseDuration(l.party.habits.Value("rings")); err == nil {
		l.ringing.timers = append(l.ringing.timers, w.after(d, w.pace.Slack/2, func() {
			if slices.Contains(l.party.legs, l) {
				w.refuse(l, busy)
			}
		}))
	}
}

// isBusy reports whether a user without call waiting talks, holds or dials at any phone.
func (w *world) isBusy(user string) bool {
	return w.services[user]["no-call-waiting"] != "" && first(w.parties, func(p *party) bool { return UserOf(p.name) == user && len(p.lines()) > 0 }) != nil
}

// patience is how long a call waits for a phone that does not respond.
func (w *world) patience(h *hunt, p *party) time.Duration {
	wait := silentTime
	if w.hadFault && p.habits.Has("tcp") {
		wait = reconnectTime
	}
	for ; h != nil; h = h.parent {
		for _, s := range h.steps {
			if s.on <= unreachable && slices.ContainsFunc(s.targets, func(t string) bool { return t != "" && !w.leadsNowhere(t) && !slices.Contains(h.diverters, t) }) {
				return wait
			}
		}
	}
	return timerB
}

// compatible reports whether two parties can talk without weakening SRTP between phones.
func (w *world) compatible(a, b *party) bool {
	return a == nil || b == nil || a.outside() || b.outside() || w.site["site"].Has("srtp=optional") || a.habits.Has("srtp") == b.habits.Has("srtp")
}

func (w *world) try(h *hunt, target string) {
	c, member := h.call, h.member || h.step.members
	diverters := h.diverters
	if h.number != "" {
		diverters = append(slices.Clone(diverters), h.number)
	}
	if target == DirectMailbox {
		target = MailboxPrefix + target[len(OwnMailbox):]
	}
	user, isMailbox := strings.CutPrefix(target, MailboxPrefix)
	switch {
	case w.leadsNowhere(target), isMailbox && (member || !w.hasMailbox(user)), target == Room && member:
	case isMailbox:
		w.answer(c, w.newMailbox(user), append(slices.Clone(diverters), user))
	case h.step.members && c.isCaller(target), slices.Contains(diverters, target), len(h.diverters) >= maxDiversions:
	case target == Room:
		w.answer(c, w.newRoom(), diverters)
	case target == Menu:
		w.answer(c, w.newMenu(), diverters)
	default:
		next := &hunt{call: c, parent: h, number: target, member: member, diverters: diverters}
		next.steps = w.fixed(w.plan(next))
		next.planned = fmt.Sprint(next.steps)
		h.hunts, h.pending = append(h.hunts, next), h.pending+1
		w.advance(next)
	}
}

// refused ends one branch of a step.
func (w *world) refused(h *hunt, why cause) {
	h.refusal, h.pending, h.latest = max(h.refusal, why), h.pending-1, max(h.latest, w.event.to)
	if h.pending == 0 && !h.over {
		w.event.to = h.latest
		if h.refusedSRTP && h.refusal == unreachable && h.step.phones && cmp.Or(h.step.targets...) == "" {
			h.steps = nil // the caller gets that refusal, and decides whether to call without SRTP
		}
		w.next(h, h.refusal)
	}
}

func (w *world) next(h *hunt, why cause) {
	w.cancel(h)
	if h.cause == 0 || h.step.members {
		h.cause = why
	}
	w.advance(h)
}

// cancel ends the present step.
func (w *world) cancel(h *hunt) {
	for _, l := range h.legs {
		w.remove(l)
	}
	for _, t := range h.timers {
		w.stop(t)
	}
	for _, sub := range h.hunts {
		sub.over = true
		w.cancel(sub)
	}
	h.legs, h.timers, h.hunts = nil, nil, nil
}

func (w *world) finish(c *call) {
	c.root.over, c.caller.call = true, nil
	w.cancel(c.root)
	w.stop(c.timer)
}

// abandon ends a call that no person has answered.
func (w *world) abandon(c *call) {
	w.finish(c)
	w.noteMiss(c)
}

func (w *world) answer(c *call, by *leg, through []string) {
	if c.caller.through = slices.Concat(c.caller.through, through); c.transferor != nil {
		c.caller.through = append(c.caller.through, UserOf(c.transferor.name))
	}
	if by.party == nil {
		c.rung = slices.DeleteFunc(c.rung, func(p *party) bool { // the answer may come before their first ring
			return first(p.legs, func(l *leg) bool { return l.ringing != nil && l.since == w.event.from }) != nil
		})
		w.noteMiss(c)
	}
	if by.remote = c.caller.user(); by.party != nil && by.party.outside() { // that call stays theirs after a transfer
		by.through = slices.Concat(by.through, through)
	}
	w.finish(c)
	if transferor := c.caller.peer; transferor != nil {
		w.remove(transferor)
	}
	if c.replaces != nil {
		w.event.to += replacedTime
		w.end(c.replaces)
	}
	w.connect(c.caller, by)
}

// fail leaves a transferred party with the transferor, who is called back for an outside party.
func (w *world) fail(c *call) {
	w.abandon(c)
	if old := c.caller.peer; old != nil && old.party != nil && old.party.habits.Has("leaves-failed") {
		w.remove(old)
	}
	switch l := c.caller; {
	case l.party.habits.Has("pbx"): // it has no way back, and leaves a transferor alone on the line
		if old := l.peer; old != nil {
			old.record = cmp.Or(old.record, l.record)
			if old.service == Menu {
				w.repeatMenu(old)
			}
		}
		w.remove(l)
	case l.peer != nil && l.peer.service == Menu:
		w.repeatMenu(l.peer)
	case l.peer != nil:
		if p := l.peer.party; l.party.outside() && p != nil && (c.wasHeld || p.habits.Has("holds-first")) { // any other phone now sends a re-INVITE
			l.peer.failed = new(w.event)
		}
	case c.transferor != nil && l.party.outside() && !c.recall:
		w.dial(&call{caller: l, target: UserOf(c.transferor.name), transferor: c.transferor, recall: true})
	default:
		w.remove(l)
	}
}

// deflect is a phone's own forwarding. One that leads nowhere counts as unreachable.
func (w *world) deflect(l *leg, target string) {
	h := l.ringing
	h.call.rung = slices.DeleteFunc(h.call.rung, func(p *party) bool { return UserOf(p.name) == l.user() })
	loops := slices.Contains(h.diverters, target) || len(h.diverters) >= maxDiversions
	if (loops || target == OwnMailbox) && (h.member || !w.hasMailbox(h.number)) {
		w.refuse(l, unreachable)
		return
	}
	w.raced = w.raced || h.call.merged && len(h.hunts) > 0 // its also-ring ends
	w.cancel(h)
	if target == OwnMailbox {
		target = MailboxPrefix + h.number
	}
	h.steps = w.thenMailbox(h, step{targets: []string{target}})
	w.advance(h)
}

// refuses reports whether a real program refuses a call by itself, also one that its user picks up.
func (p *party) refuses(c *call) bool {
	return p.habits.Has("one-each") && p.hasCallWith(c.caller.party) || p.habits.Has("declines-again") && slices.Contains(c.declined, p)
}
