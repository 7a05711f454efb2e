package pn

import (
	"context"
	"slices"
	"strings"

	"bellwether/cscf/service/notifier"
	"bellwether/cscf/sipmsg"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// Every PN keeps a mailbox that has members, so each member's owner can notify of it.

func (p *PN) membersOf(mailbox string) []string {
	return voicemail.CurrentMembers(p.knownAccount(mailbox).records, p.state().HolderOf)
}

// teamOf returns the mailbox whose summary a member's SUBSCRIBE asks for; "" for any other SUBSCRIBE.
func (p *PN) teamOf(m *sipmsg.Message, sender string) string {
	to, _ := m.To()
	if named := p.identity(to.URI); notifier.EventOf(m) == notifier.SummaryEvent && slices.Contains(p.membersOf(named), sender) {
		return named
	}
	return ""
}

// teamMailbox is notifier.Mailboxes.Mailbox for a key of another owner.
func (p *PN) teamMailbox(aor string) notifier.Mailbox {
	if _, team := p.teams.Load(aor); team || p.membersOf(aor) != nil {
		return mailboxIn(p.Shared(aor))
	}
	return notifier.Mailbox{Unknown: true}
}

// teamChanged follows a change of any key. It also tells those who were members until now.
func (p *PN) teamChanged(key string) {
	known, team := p.teams.Load(key)
	former, _ := known.([]string)
	members := voicemail.MembersOf(p.Shared(key))
	if team || members != nil {
		p.teams.Store(key, members)
	}
	for _, member := range slices.Concat(former, members) {
		p.notifier.Update(member)
	}
}

// IsGroup reports whether an identity is a ring group, by the records of a PN or its client.
func IsGroup(ctx context.Context, ring kv.Records, aor string) (bool, error) {
	number, _, _ := strings.Cut(strings.TrimPrefix(aor, "sip:"), "@")
	for _, key := range []string{extensionKey(number), copiedPrefix + extensionKey(number)} {
		records, err := ring.Get(ctx, key)
		if r, found := kv.Find(records, number); found || err != nil {
			return decodeExtension(number, r.Value).Group != nil, err
		}
	}
	return false, nil
}
