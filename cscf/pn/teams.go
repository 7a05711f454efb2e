package pn

import (
	"slices"

	"bellwether/cscf/service/notifier"
	"bellwether/media/mediaserver/voicemail"
)

// Every PN keeps a mailbox that has members, so each member's owner can notify of it.

func (ev *userEvents) membersOf(mailbox string) []string {
	return voicemail.CurrentMembers(ev.dir.KnownAccount(mailbox).Records, ev.dir.State().HolderOf)
}

// teamMailbox is notifier.Mailboxes.Mailbox for a key of another owner.
func (ev *userEvents) teamMailbox(aor string) notifier.Mailbox {
	if _, team := ev.teams.Load(aor); team || ev.membersOf(aor) != nil {
		return mailboxIn(ev.dir.Shared(aor))
	}
	return notifier.Mailbox{Unknown: true}
}

// teamChanged follows a change of any key. It also tells those who were members until now.
func (ev *userEvents) teamChanged(key string) {
	known, team := ev.teams.Load(key)
	former, _ := known.([]string)
	members := voicemail.MembersOf(ev.dir.Shared(key))
	if team || members != nil {
		ev.teams.Store(key, members)
	}
	for _, member := range slices.Concat(former, members) {
		ev.notifier.Update(member)
	}
}
