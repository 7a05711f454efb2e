package chain

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	// Operator is the party who adds, changes and removes users, groups and routes.
	Operator = "operator"
	// TeamMailbox is among the Belongings of a user who shares the Group's mailbox, as all do at first.
	TeamMailbox = "the team's mailbox"
	// Mailbox is among those of a user who has one.
	Mailbox = "a mailbox"
	// OwnName is what a phone with the habit own-name calls its user.
	OwnName = "Desk"

	formerSuffix = "old"
	gonePrefix   = "gone:"
	// releaseTime is how long a call that a user's services have in hand may outlast the removal.
	// The calls of the user's phones end at once.
	releaseTime = 5 * time.Second
)

// Names are those of users, by the words that stand for them in a script.
var Names = map[string]string{"anna": "Anna", "zoe": `Zoë "Z" <\`, "li": "=李, 明", "long": strings.Repeat("𠮷", 64)}

// Former returns the party that stands for the phones of a number's removed holders. They stay on.
func Former(user string) string { return user + formerSuffix }

// FormerOf returns the number of a Former party.
func FormerOf(party string) (user string, ok bool) {
	user, ok = strings.CutSuffix(party, formerSuffix)
	return user, ok && slices.Contains(Users, user)
}

// holder is the person who has a number, from the addition to the removal.
type holder struct {
	serial  int // 0 for those of the site
	name    string
	mailbox bool
}

// formerPhone is one of a removed holder.
type formerPhone struct {
	name   string
	serial int
}

// task is a kind of action of the Operator.
type task struct {
	name     string
	weight   int // of the generator
	possible func(w *world, a Action) bool
	apply    func(w *world, a Action)
}

func tasks() []task {
	held := func(w *world, a Action) bool { return w.holders[a.Target] != nil }
	vacant := func(w *world, a Action) bool { return w.isVacant(a.Target) }
	return []task{
		{"rename", 4, held, (*world).rename},
		{"remove", 8, held, (*world).removeUser},
		{"add", 24, vacant, (*world).addUser},
		{"replace", 8, held, func(w *world, a Action) { w.removeUser(a); w.addUser(a) }},
		{"import", 4, func(w *world, a Action) bool { return held(w, a) || vacant(w, a) }, (*world).importUsers},
		{"mailbox", 3, func(w *world, a Action) bool { return held(w, a) && !w.hasMailbox(a.Target) }, func(w *world, a Action) { w.holders[a.Target].mailbox = true }},
		{"route", 2, held, func(w *world, a Action) { w.routes[a.Target] = a.Target }},
		{"members", 4, (*world).canSetMembers, (*world).setMembers},
		{"overflow", 2, func(w *world, a Action) bool { return a.Target == Group && w.canName(a.Value) }, (*world).setOverflow},
		{"backup", 6, func(*world, Action) bool { return true }, (*world).backUp},
		{"restore", 12, func(w *world, a Action) bool { return w.canRestore(a.Target) }, func(w *world, a Action) { w.restore(a.Target) }},
		{"restore-all", 6, func(w *world, _ Action) bool { return w.backup != nil }, (*world).restoreAll},
	}
}

var allTasks = tasks()

func taskNamed(name string) (task, bool) {
	i := slices.IndexFunc(allTasks, func(t task) bool { return t.name == name })
	return allTasks[max(i, 0)], i >= 0
}

// removes reports whether an action ends a holder.
func (a Action) removes() bool {
	return a.Party == Operator && (a.Verb == "remove" || a.Verb == "replace")
}

func (w *world) isVacant(number string) bool {
	return slices.Contains(Users, number) && w.holders[number] == nil
}

// leadsNowhere reports whether a target is a number that nobody holds, or was named for a removed holder.
func (w *world) leadsNowhere(target string) bool {
	return strings.HasPrefix(target, gonePrefix) || w.isVacant(target)
}

// canName reports whether a target may be stored.
func (w *world) canName(target string) bool {
	user, isMailbox := strings.CutPrefix(target, MailboxPrefix)
	return target != "" && !w.isVacant(user) && (!isMailbox || w.hasMailbox(user))
}

func (w *world) canSetMembers(a Action) bool {
	members := strings.Split(a.Value, ",")
	return (a.Target == Group || a.Target == Route && len(members) > 1) && !slices.ContainsFunc(members, func(m string) bool { return !w.canName(m) })
}

func (w *world) setMembers(a Action) {
	if w.members[a.Target] = strings.Split(a.Value, ","); a.Target == Group {
		w.nameAgain(w.members[Group]...)
	}
}

func (w *world) setOverflow(a Action) {
	w.overflow[Group] = a.Value
	w.nameAgain(a.Value)
}

// nameAgain has some targets mean their present holders in all places of the Group.
func (w *world) nameAgain(targets ...string) {
	revived := func(target string) string {
		if slices.Contains(targets, asNamed(target)) {
			return asNamed(target)
		}
		return target
	}
	w.members[Group], w.overflow[Group] = mapped(w.members[Group], revived), revived(w.overflow[Group])
}

func mapped(targets []string, f func(string) string) (all []string) {
	for _, target := range targets {
		all = append(all, f(target))
	}
	return all
}

func (w *world) rename(a Action) { w.holders[a.Target].name = Names[a.Value] }

// importUsers takes a file with all present users, and one row that is changed or new.
func (w *world) importUsers(a Action) {
	if w.isVacant(a.Target) {
		w.addUser(a)
	}
	w.rename(a)
}

// addUser gives a number to a new holder, with one new phone.
func (w *world) addUser(a Action) {
	w.serial++
	w.moveIn(a.Target, holder{serial: w.serial, name: Names[a.Value]})
}

func (w *world) moveIn(user string, h holder) {
	w.holders[user], w.arrived = &h, append(w.arrived, user)
	p := w.party(user)
	p.removed, p.unplugged = false, false
}

// gone returns what a reference to a user becomes at the removal.
func gone(target string, h holder) string { return fmt.Sprint(gonePrefix, h.serial, ":", target) }

// asNamed is the inverse of gone.
func asNamed(target string) string {
	if rest, ok := strings.CutPrefix(target, gonePrefix); ok {
		_, target, _ = strings.Cut(rest, ":")
	}
	return target
}

// removeUser ends all that a holder has. The number's phones become Former ones.
func (w *world) removeUser(a Action) {
	user := a.Target
	h := *w.holders[user]
	w.doubt(user)
	w.rewrite(map[string]string{user: gone(user, h), MailboxPrefix + user: gone(MailboxPrefix+user, h)})
	delete(w.holders, user)
	w.services[user], w.messages[user] = map[string]string{}, &count{}
	phones := slices.DeleteFunc(slices.Clone(w.parties), func(p *party) bool { return UserOf(p.name) != user })
	own := slices.DeleteFunc(w.hunts(), func(h *hunt) bool { return h.number != user })
	if len(own) > 0 || len(w.doubtful) > 0 {
		w.event.to += releaseTime
	}
	for _, p := range phones {
		switch {
		case p.removed:
		case p.unplugged:
			w.off = append(w.off, formerPhone{p.name, h.serial})
		default:
			w.former[user] = append(w.former[user], formerPhone{p.name, h.serial})
		}
		p.removed = true
		for _, l := range p.lines() {
			w.mayLeaveMessage(l.peer)
		}
		w.hangUpLines(p)
	}
	for _, h := range own { // it is cancelled, with whatever the user's services have it ring
		w.raced = w.raced || h.call.merged // the branch that has won may be this one
		// The calls go on in any order, so one may reach the other's caller before or after its only line is free.
		if caller := h.call.caller.party; len(own) > 1 && caller != nil && caller.habits.Has("single") {
			w.raced = true
		}
		if h.steps = nil; !h.over {
			w.next(h, unreachable)
		}
	}
}

// doubt notes the parties whose calls may or may not end with a user, who is not at either end: those
// at the user's mailbox, and those whom the user has diverted or is transferring.
func (w *world) doubt(user string) {
	for _, h := range w.hunts() {
		if h.number == user && !h.over && !h.step.phones {
			w.doubtful = append(w.doubtful, withPeers([]*party{h.call.caller.party})...)
		}
	}
	for _, p := range w.parties {
		for _, l := range p.legs {
			if slices.Contains(l.through, user) || l.call != nil && l.call.isTransferor(user) || l.call != nil && l.peer != nil && UserOf(p.name) == user {
				w.doubtful = append(w.doubtful, withPeers([]*party{p})...)
			}
		}
	}
}

// hunts returns all that are under way.
func (w *world) hunts() (all []*hunt) {
	for _, p := range w.parties {
		for _, l := range p.legs {
			if l.call != nil {
				all = append(all, l.call.root)
			}
		}
	}
	for i := 0; i < len(all); i++ {
		all = append(all, all[i].hunts...)
	}
	return all
}

// rewrite changes targets wherever they are stored, also for the next steps of calls.
func (w *world) rewrite(to map[string]string) {
	rewritten := func(target string) string { return cmp.Or(to[target], target) }
	if w.directory.rewrite(rewritten); w.backup != nil {
		w.backup.rewrite(rewritten)
	}
	for _, h := range w.hunts() {
		for i, s := range h.steps {
			h.steps[i].targets = mapped(s.targets, rewritten)
		}
	}
}

// dropLapsed removes the forwardings of a user that meant an earlier holder of a target that is being named.
func (w *world) dropLapsed(user, named string) {
	maps.DeleteFunc(w.services[user], func(_, target string) bool { return strings.HasPrefix(target, gonePrefix) && asNamed(target) == named })
}

// checkArrivals wants nothing for a new holder, and the team's mailbox for a first one who is restored.
func (w *world) checkArrivals(stage Stage, a Action) error {
	arrived := w.arrived
	w.arrived = nil
	for _, user := range arrived {
		got, err := stage.Belongings(user)
		switch inTeam, had := slices.Contains(got, TeamMailbox), w.holders[user].serial == 0 && w.site[Group].Has("team"); {
		case err != nil:
			return err
		case !a.restores() && len(got) > 0:
			return fmt.Errorf("the new holder of %s has %s", user, strings.Join(got, ", "))
		case inTeam != had, slices.Contains(got, Mailbox) != w.hasMailbox(user):
			return fmt.Errorf("the restored holder of %s has %q; want %s: %t, %s: %t", user, got, TeamMailbox, had, Mailbox, w.hasMailbox(user))
		}
	}
	if a.Party != Operator || a.Verb != "mailbox" {
		return nil
	}
	n, err := stage.Messages(a.Target)
	if err == nil && n > w.messages[a.Target].most {
		err = fmt.Errorf("the new mailbox of %s has %d messages", a.Target, n)
	}
	return err
}
