package chain

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// world is what the users believe.
type world struct {
	site     Site
	pace     Pace
	parties  []*party
	room     []*leg // the room's ends of its members' calls
	timers   []*timer
	records  []*record
	misses   []miss
	messages map[string]*count // by user

	directory
	former   map[string][]formerPhone // by number
	off      []formerPhone            // those that were unplugged when their users were removed
	backup   *backup                  // the last one, or nil
	serial   int                      // of the last new holder
	arrived  []string                 // the numbers that the present action has given a holder
	doubtful []*party                 // whose calls the present action may have ended

	hadFault bool
	raced    bool          // who rings depends on the order of two branches or calls that have reached a party at once, or on a failover
	event    span          // in which what is happening reaches the parties
	settling time.Duration // that it needs beyond event
}

// directory is who has the numbers, and all that names them.
type directory struct {
	holders  map[string]*holder           // by number, unless that is vacant
	services map[string]map[string]string // by user and by flag
	members  map[string][]string          // of the Group and the Route
	overflow map[string]string            // likewise
	routes   map[string]string            // whom the public number of a user rings
	menu     map[string]string            // by key
}

// span is an interval of the time since the chain began.
type span struct{ from, to time.Duration }

type count struct{ least, most int }

type party struct {
	name      string
	habits    Habits
	legs      []*leg // the oldest first
	unplugged bool
	removed   bool // its user is, and has no such phone since
}

// leg is one end of a call: a party's, or that of the mailbox, room or menu that has answered.
type leg struct {
	party *party // nil for a service
	peer  *leg   // once it is answered; nil again if a transferor has left
	held  bool   // by its own party

	remote   string   // whom its party's phone takes for the far end
	through  []string // the users who have diverted or transferred the call, or whose mailbox has it
	answered bool
	hasHeld  bool // while its peer has held too

	ringing *hunt         // that rings it
	since   time.Duration // when it began to ring, or was connected to its peer
	call    *call         // that it waits for, as the caller or in a transfer
	record  *record
	failed  *span // when its party's last transfer of an outside party has failed

	service string // Menu, Room, or a mailbox
	sound   sound  // of a service
	timer   *timer // of a service
	message *count // of a mailbox that records
}

// timer fires at some time of its span.
type timer struct {
	span
	fire     func()
	harmless bool // its order with an action changes no call
}

func newWorld(site Site, pace Pace) *world {
	w := &world{site: site, pace: pace, messages: map[string]*count{}, former: map[string][]formerPhone{}}
	for _, name := range site.Parties() {
		w.parties = append(w.parties, &party{name: name, habits: site[name]})
	}
	w.holders, w.routes, w.services, w.menu = map[string]*holder{}, map[string]string{}, map[string]map[string]string{}, maps.Clone(MenuKeys)
	w.members = map[string][]string{Group: site.Members(Group), Route: site.Members(Route)}
	w.overflow = map[string]string{Group: site[Group].Value("overflow"), Route: site[Route].Value("overflow")}
	for _, user := range Users {
		w.holders[user], w.routes[user] = &holder{name: Names[site[user].Value("name")], mailbox: site[user].Has("mailbox")}, user
		w.services[user], w.messages[user] = map[string]string{}, &count{}
		for _, a := range site.settings(user) {
			w.set(a)
		}
	}
	return w
}

// settings returns the actions that give a user the services which the site names.
func (s Site) settings(user string) (all []Action) {
	for _, service := range Services {
		if target := s[user].Value(service); target != "" {
			all = append(all, Action{Party: user, Verb: service, Target: target})
		}
	}
	for _, service := range Switches {
		if s[user].Has(service) {
			all = append(all, Action{Party: user, Verb: service, Target: "on"})
		}
	}
	return all
}

func (w *world) party(name string) *party {
	return first(w.parties, func(p *party) bool { return p.name == name })
}

func first[T any](all []*T, matches func(*T) bool) *T {
	if i := slices.IndexFunc(all, matches); i >= 0 {
		return all[i]
	}
	return nil
}

func without[T comparable](all []T, one T) []T {
	return slices.DeleteFunc(slices.Clone(all), func(v T) bool { return v == one })
}

func (p *party) outside() bool { return IsOutside(p.name) }

func (p *party) addLeg() *leg {
	l := &leg{party: p}
	p.legs = append(p.legs, l)
	return l
}

// lines returns the calls that do not ring at the party.
func (p *party) lines() []*leg {
	return slices.DeleteFunc(slices.Clone(p.legs), func(l *leg) bool { return l.ringing != nil })
}

func (p *party) incoming() *leg { return first(p.legs, func(l *leg) bool { return l.ringing != nil }) }

// current returns the call at the party's ear.
func (p *party) current() *leg { return first(p.lines(), func(l *leg) bool { return !l.held }) }

// free reports whether the party can put its current call, if any, on hold.
func (p *party) free() bool { return p.current() == nil || p.current().established() }

// established reports whether a call is answered, and in no transfer.
func (l *leg) established() bool {
	return l != nil && l.call == nil && l.peer != nil && l.peer.call == nil
}

// after sets a timer, which may be late by so much.
func (w *world) after(d, late time.Duration, fire func()) *timer {
	t := &timer{span: span{w.event.from + d, w.event.to + d + late}, fire: fire}
	w.timers = append(w.timers, t)
	return t
}

func (w *world) stop(t *timer) { w.timers = without(w.timers, t) }

func (w *world) nextTimer() *timer {
	if len(w.timers) == 0 {
		return nil
	}
	return slices.MinFunc(w.timers, func(a, b *timer) int { return cmp.Compare(a.from, b.from) })
}

// settle fires the timers that are due before a check and the next action would be over, and returns
// the time of that check, which is not before earliest.
func (w *world) settle(earliest time.Duration) time.Duration {
	for {
		earliest = max(earliest, w.event.to+w.settling)
		w.settling = 0
		t := w.nextTimer()
		if t == nil || t.from > earliest+w.pace.Listen+w.pace.Slack {
			return earliest
		}
		w.stop(t)
		w.event = t.span
		t.fire()
	}
}

// connect has two legs talk.
func (w *world) connect(a, b *leg) {
	a.peer, b.peer, a.answered, b.answered = b, a, true, true
	a.since, b.since = w.event.from, w.event.from
	w.noteAnswer(a)
	for _, l := range []*leg{a, b} {
		if l.service == Room {
			w.settling = announcement
		}
	}
}

// remove takes a leg away, and leaves its peer alone.
func (w *world) remove(l *leg) {
	w.noteEnd(l)
	if l.peer != nil && l.peer.peer == l {
		l.peer.peer = nil
	}
	if l.party != nil {
		l.party.legs = without(l.party.legs, l)
	}
	w.room = without(w.room, l)
	w.stop(l.timer)
}

// end is a hang-up. A party who is being transferred needs the transferor no more.
func (w *world) end(l *leg) {
	peer := l.peer
	if l.call != nil {
		w.abandon(l.call)
	}
	w.remove(l)
	if peer != nil && peer.call == nil {
		w.remove(peer)
	}
}

func (w *world) hold(p *party) {
	if l := p.current(); l != nil {
		l.held = true
		if l.peer.held {
			l.hasHeld, l.peer.hasHeld = true, true
		}
		w.pause(l.peer)
	}
}
