package chain

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// verb is a kind of action.
type verb struct {
	name     string
	weight   int // of the generator
	targets  []string
	possible func(w *world, p *party, target string) bool
	apply    func(w *world, p *party, a Action)
}

// pbxLinger is how long Asterisk keeps the dialog in which it has got a REFER.
const pbxLinger = time.Minute

// longestWait is for the next timer, beyond which nobody waits.
const longestWait = 70 * time.Second

var (
	callable    = slices.Concat(Users, Users, Outside[:2], Outside[:2], []string{Menu, Group, Group, Route, Room, Room, DirectMailbox})
	forwardable = slices.Concat(Users, Outside[:2], []string{Group, Menu, Room, MailboxPrefix + "21", "off"})
)

func verbs() []verb {
	all := []verb{
		{"dial", 10, callable, (*world).canDial, (*world).beginCall},
		{"answer", 30, nil, canAnswer, (*world).answerCall},
		{"reject", 5, nil, isRinging, (*world).reject},
		{"redirect", 4, append([]string{OwnMailbox, OwnMailbox}, callable...), (*world).canRedirect, func(w *world, p *party, a Action) { w.deflect(p.incoming(), a.Target) }},
		{"cancel", 3, nil, func(_ *world, p *party, _ string) bool { return p.current() != nil && p.current().call != nil }, (*world).hangUp},
		{"hangup", 3, nil, func(_ *world, p *party, _ string) bool { return p.toHangUp() != nil && p.toHangUp().call == nil }, (*world).hangUp},
		{"hold", 4, nil, func(_ *world, p *party, _ string) bool { return p.current().established() }, func(w *world, p *party, _ Action) { w.hold(p) }},
		{"resume", 8, nil, func(_ *world, p *party, _ string) bool { return p.free() && p.toResume() != nil }, (*world).resume},
		{"refresh", 3, nil, func(_ *world, p *party, _ string) bool { return p.toRefresh() != nil }, func(*world, *party, Action) {}},
		{"transfer", 14, callable, (*world).canTransfer, (*world).transfer},
		{"join", 40, nil, (*world).canJoin, (*world).join},
		{"pickup", 10, append([]string{"", "", ""}, Users...), (*world).canPickUp, (*world).pickUp},
		{"key", 30, slices.Sorted(maps.Keys(MenuKeys)), canPress, (*world).press},
		{"wait", 5, nil, func(w *world, _ *party, _ string) bool {
			return w.nextTimer() != nil && w.nextTimer().from < w.event.to+longestWait
		}, (*world).wait},
		{"unplug", 1, nil, func(_ *world, p *party, _ string) bool { return !p.outside() && len(p.legs) == 0 }, func(_ *world, p *party, _ Action) { p.unplugged = true }},
	}
	for _, service := range Switches {
		all = append(all, verb{service, 1, []string{"on", "off"}, canSet(service), func(w *world, _ *party, a Action) { w.set(a) }})
	}
	for _, service := range Services {
		all = append(all, verb{service, 1, forwardable, canSet(service), func(w *world, _ *party, a Action) { w.set(a) }})
	}
	return all
}

var allVerbs = verbs()

func verbNamed(name string) (verb, bool) {
	i := slices.IndexFunc(allVerbs, func(v verb) bool { return v.name == name })
	return allVerbs[max(i, 0)], i >= 0
}

func (w *world) possible(a Action) bool {
	if user, ok := FormerOf(a.Party); ok {
		return len(w.former[user]) > 0
	}
	if t, _ := taskNamed(a.Verb); a.Party == Operator {
		return t.possible(w, a)
	}
	v, _ := verbNamed(a.Verb)
	p := w.party(a.Party)
	return (a.Verb == "wait" || p != nil && p.can(a.Verb)) && v.possible(w, p, a.Target)
}

func (w *world) apply(a Action) {
	t, _ := taskNamed(a.Verb)
	v, _ := verbNamed(a.Verb)
	switch _, former := FormerOf(a.Party); {
	case former: // nothing comes of it
	case a.Party == Operator:
		t.apply(w, a)
	default:
		v.apply(w, w.party(a.Party), a)
	}
}

// lacks reports whether a party's program cannot do a verb, or:
//
//	replaces      take part in another's join
//	dial-ringing  begin a call while one rings
//	answer-two    answer one of two that ring
func (p *party) lacks(what string) bool {
	return p != nil && slices.Contains(p.habits.List("lacks"), what)
}

// can reports whether a party's program can do a verb now.
func (p *party) can(verb string) bool {
	switch ringing := len(p.legs) - len(p.lines()); {
	case verb == "dial" && ringing > 0 && p.lacks("dial-ringing"), verb == "answer" && ringing > 1 && p.lacks("answer-two"):
		return false
	}
	return !p.unplugged && !p.removed && !p.lacks(verb)
}

func isRinging(_ *world, p *party, _ string) bool { return p.incoming() != nil }

// hasRoom reports whether a party can begin a further call.
func (p *party) hasRoom() bool {
	if p.outside() {
		return len(p.lines()) == 0
	}
	return len(p.lines()) < 2 && p.free()
}

func (w *world) canDial(p *party, target string) bool {
	return p.hasRoom() && target != UserOf(p.name) && (!p.outside() || !IsOutside(target) && target != DirectMailbox)
}

func (w *world) beginCall(p *party, a Action) {
	w.hold(p)
	l := p.addLeg()
	w.noteDial(l, a.Target)
	if p.outside() {
		a.Target = cmp.Or(w.routes[a.Target], a.Target)
	}
	w.dial(&call{caller: l, target: a.Target})
}

// canAnswer leaves out a call that has come back to its own caller.
func canAnswer(_ *world, p *party, _ string) bool {
	return p.incoming() != nil && p.hasRoom() && p.incoming().ringing.call.caller.party != p
}

func (w *world) answerCall(p *party, _ Action) {
	w.hold(p)
	l := p.incoming()
	h := l.ringing
	h.legs, l.ringing = without(h.legs, l), nil
	w.answer(h.call, l, h.diverters)
}

func (w *world) reject(p *party, _ Action) {
	l := p.incoming()
	l.ringing.call.declined = append(l.ringing.call.declined, p)
	w.refuse(l, busy)
}

func (w *world) refuse(l *leg, why cause) {
	h := l.ringing
	h.legs = without(h.legs, l)
	w.remove(l)
	w.refused(h, why)
}

func (w *world) canRedirect(p *party, target string) bool {
	return p.incoming() != nil && !p.outside() && target != UserOf(p.name)
}

// toHangUp returns the current call, or else the oldest.
func (p *party) toHangUp() *leg {
	if l := p.current(); l != nil {
		return l
	}
	return first(p.lines(), func(*leg) bool { return true })
}

func (w *world) hangUp(p *party, _ Action) {
	l := p.toHangUp()
	if failed, peer := l.failed, l.peer; failed != nil && peer != nil && peer.call == nil {
		if w.event.from < failed.from+recallTime {
			w.remove(l)
			w.dial(&call{caller: peer, target: UserOf(p.name), transferor: p, recall: true})
			return
		}
		w.raced = w.raced || w.event.from < failed.to-w.pace.Slack+recallTime
	}
	w.end(l)
}

func (p *party) toResume() *leg {
	if l := first(p.lines(), func(l *leg) bool { return l.held }); l.established() {
		return l
	}
	return nil
}

func (w *world) resume(p *party, _ Action) {
	l := p.toResume()
	w.hold(p)
	l.held = false
	if !l.peer.held {
		l.hasHeld, l.peer.hasHeld = false, false
	}
	w.proceed(l.peer)
}

// toRefresh returns the current call if that is answered. An outside party does not know of a transfer.
func (p *party) toRefresh() *leg {
	if l := p.current(); l.established() || l != nil && p.outside() && l.call != nil && l.answered {
		return l
	}
	return nil
}

// movable reports whether the far end of a call can be transferred.
func (l *leg) movable() bool { return l.established() && !l.peer.held }

func (w *world) canTransfer(p *party, target string) bool {
	l := p.toHangUp()
	return !p.outside() && l.movable() && l.peer.party != nil && target != UserOf(p.name) && target != UserOf(l.peer.party.name)
}

func (w *world) transfer(p *party, a Action) { w.transferTo(p.toHangUp(), a.Target) }

func (w *world) transferTo(l *leg, target string) {
	c := &call{caller: l.peer, target: target, transferor: l.party, wasHeld: l.held}
	w.noteTransfer(l)
	l.held = l.party != nil
	if l.held && l.peer.party.habits.Has("pbx") {
		l.timer = w.after(pbxLinger, 0, func() { w.remove(l) })
	}
	if l.party != nil && l.party.habits.Has("leaves") {
		w.remove(l)
	}
	w.dial(c)
}

// canJoin is for an attended transfer, also while the second call rings.
func (w *world) canJoin(p *party, _ string) bool {
	lines := p.lines()
	if p.outside() || len(lines) != 2 || !lines[0].movable() {
		return false
	}
	a, second := lines[0].peer.party, lines[1]
	if a.lacks("replaces") || second.peer != nil && second.peer.party.lacks("replaces") {
		return false
	}
	if c := second.call; c != nil {
		return a != nil && !second.answered && c.target != UserOf(a.name) && a.ringingFor(c) == nil
	}
	return second.movable() && a != second.peer.party && w.compatible(a, second.peer.party)
}

func (w *world) join(p *party, _ Action) {
	held, second := p.lines()[0], p.lines()[1]
	if c := second.call; c != nil { // the target is called anew
		w.finish(c)
		w.remove(second)
		w.transferTo(held, c.target)
		return
	}
	a, b := held.peer, second.peer
	if b.party != nil && b.party.habits.Has("ignores-replaces") {
		w.noteTransfer(held)
		w.dial(&call{caller: a, target: b.user(), transferor: p, replaces: second})
		return
	}
	w.noteJoin(held, second)
	w.remove(held)
	w.remove(second)
	w.connect(a, b)
	a.through, b.through = append(a.through, UserOf(p.name)), append(b.through, UserOf(p.name))
	a.remote, b.remote = Dialled("", b.user()), a.user()
	w.handOver(a)
	w.handOver(b)
}

// toPickUp returns the leg that has rung longest at a user, or for "" at any, of the picker's groups.
func (w *world) toPickUp(p *party, user string) (found *leg) {
	for _, other := range w.parties {
		for _, l := range other.legs {
			name := UserOf(other.name)
			if l.ringing == nil || other.outside() || name == UserOf(p.name) || !w.shareGroup(UserOf(p.name), name) || user != "" && user != name {
				continue
			}
			if found != nil && found.ringing.call != l.ringing.call {
				return nil // users do not know which of two calls is older
			}
			found = l
		}
	}
	return found
}

func (w *world) shareGroup(a, b string) bool {
	members := w.members[Group]
	return slices.Contains(members, a) && slices.Contains(members, b) || w.services[a]["pickup-group"] != "" && w.services[b]["pickup-group"] != ""
}

func (w *world) canPickUp(p *party, user string) bool {
	if p.outside() || !p.hasRoom() {
		return false
	}
	for _, own := range w.parties {
		if UserOf(own.name) == UserOf(p.name) && own.incoming() != nil {
			return false
		}
	}
	l := w.toPickUp(p, user)
	if l != nil && p.refuses(l.ringing.call) {
		return false
	}
	return l != nil && !l.ringing.call.isCaller(UserOf(p.name)) && w.compatible(p, l.ringing.call.caller.party)
}

func (w *world) pickUp(p *party, a Action) {
	h := w.toPickUp(p, a.Target).ringing
	w.hold(p)
	w.answer(h.call, p.addLeg(), h.diverters)
}

func canPress(_ *world, p *party, _ string) bool {
	return p.current().established() && p.current().peer.service == Menu
}

func (w *world) press(p *party, a Action) {
	menu := p.current().peer
	w.stop(menu.timer)
	w.event.to += announcement
	w.transferTo(menu, w.menu[a.Target])
}

func (w *world) wait(*party, Action) { w.settling = w.nextTimer().from - w.event.to }

func canSet(service string) func(*world, *party, string) bool {
	return func(w *world, p *party, target string) bool {
		isMailbox := strings.HasPrefix(target, MailboxPrefix)
		switch {
		case !slices.Contains(Users, p.name), target == p.name:
			return false
		case service == "also-ring" && (isMailbox || target == Room || target == Menu):
			return false
		case target == "off":
			return w.services[p.name][service] != ""
		}
		return w.canName(target) && w.services[p.name][service] != target
	}
}

func (w *world) set(a Action) {
	w.dropLapsed(a.Party, a.Target)
	w.services[a.Party][a.Verb] = a.Target
	if a.Target == "off" {
		delete(w.services[a.Party], a.Verb)
	}
}
