package chain

import (
	"maps"
	"slices"
)

// backup is what the Operator has saved.
type backup struct {
	directory
	messages map[string]count
	later    map[string]*count // the mailboxes as they have gone on
}

func (d directory) clone() directory {
	c := directory{map[string]*holder{}, map[string]map[string]string{}, maps.Clone(d.members), maps.Clone(d.overflow), maps.Clone(d.routes), maps.Clone(d.menu)}
	for user, h := range d.holders {
		c.holders[user] = new(*h)
	}
	for user, services := range d.services {
		c.services[user] = maps.Clone(services)
	}
	return c
}

func (d directory) rewrite(rewritten func(target string) string) {
	for _, store := range slices.AppendSeq([]map[string]string{d.routes, d.overflow, d.menu}, maps.Values(d.services)) {
		for key, target := range store {
			store[key] = rewritten(target)
		}
	}
	for number, members := range d.members {
		d.members[number] = mapped(members, rewritten)
	}
}

func (a Action) restores() bool {
	return a.Party == Operator && (a.Verb == "restore" || a.Verb == "restore-all")
}

func (w *world) backUp(Action) {
	w.backup = &backup{w.clone(), map[string]count{}, maps.Clone(w.messages)}
	for user, n := range w.messages {
		w.backup.messages[user] = *n
	}
}

// isSaved reports whether the backup has the present holder of a number.
func (w *world) isSaved(user string) bool {
	now, saved := w.holders[user], w.backup.holders[user]
	return now != nil && saved != nil && now.serial == saved.serial
}

// canRestore reports whether the backup has a holder of a number that no other has now.
func (w *world) canRestore(user string) bool {
	return w.backup != nil && w.backup.holders[user] != nil && (w.isVacant(user) || w.isSaved(user))
}

// restore adds what a user lacks of the backup. For one who returns, all references and phones work again.
func (w *world) restore(user string) {
	if h := *w.backup.holders[user]; w.isVacant(user) {
		w.moveIn(user, h)
		w.messages[user] = w.backup.later[user]
		w.messages[user].least = w.backup.messages[user].least
		w.rewrite(map[string]string{gone(user, h): user, gone(MailboxPrefix+user, h): MailboxPrefix + user})
		if second := (formerPhone{SecondPhone, h.serial}); slices.Contains(w.former[user], second) {
			w.party(SecondPhone).removed = false
		}
		w.former[user] = slices.DeleteFunc(w.former[user], func(p formerPhone) bool { return p.serial == h.serial })
	}
	if len(w.services[user]) == 0 {
		w.services[user] = maps.Clone(w.backup.services[user])
	}
}

// staleContacts returns the phones that a restored user had unplugged before the removal. Their
// registrations may not have expired.
func (w *world) staleContacts(user string) (phones []*party) {
	for _, p := range w.off {
		if h := w.holders[user]; h != nil && h.serial == p.serial && UserOf(p.name) == user {
			phones = append(phones, &party{name: p.name, habits: w.site[p.name], unplugged: true})
		}
	}
	return phones
}

// restoreAll adds to a ring what it lacks. A cluster returns to the backup, but keeps the later mailboxes
// of its users, and may lose its calls.
func (w *world) restoreAll(Action) {
	ring := w.site["site"].Has("ring")
	if !ring {
		w.doubtful = append(w.doubtful, slices.DeleteFunc(slices.Clone(w.parties), func(p *party) bool { return len(p.legs) == 0 })...)
	}
	for _, user := range Users {
		if !ring && w.holders[user] != nil && !w.isSaved(user) {
			w.removeUser(Action{Target: user})
		}
		if w.canRestore(user) {
			w.restore(user)
		}
	}
	if !ring {
		saved := w.backup.clone()
		for user, h := range saved.holders {
			h.mailbox = w.hasMailbox(user)
		}
		w.directory = saved
	}
}
