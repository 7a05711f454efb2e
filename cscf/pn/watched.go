package pn

import (
	"slices"
	"strings"
	"time"

	"bellwether/cscf/service/notifier"
	"bellwether/cscf/service/registration"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// owned implements notifier.Users and notifier.Mailboxes for the users that a PN owns. A user's
// address stands for the IMPI.
type owned struct{ pn *PN }

func (o owned) account(aor string) account {
	records, _ := o.pn.get(aor)
	return readAccount(aor, records)
}

func (owned) IMPI(aor string) string { return aor }

func (owned) Dialogs(_, _ string) []notifier.Dialog { return nil }

func (o owned) MayWatch(w notifier.Watcher, t notifier.Topic) bool {
	return o.account(w.IMPI).password != nil && (t.Identity == w.IMPI || slices.Contains(o.pn.membersOf(t.Identity), w.IMPI))
}

// Registration dates a contact by the version of its record, which unlike the TTL stays the same.
func (o owned) Registration(aor string) notifier.Registration {
	reg := notifier.Registration{Identities: []string{aor}}
	records, _ := o.pn.stored(aor)
	for _, r := range records {
		if !strings.HasPrefix(r.Name, contactPrefix) {
			continue
		}
		if c, ok := decodeContact(r.Value); ok && len(registration.Normal([]registration.Contact{{URI: c.URI, Params: c.Params}})) > 0 {
			since := time.UnixMicro(int64(r.Version)).UTC()
			reg.Contacts = append(reg.Contacts, notifier.Contact{Key: r.Name, URI: c.URI, Since: since, Expires: since.Add(c.Lifetime)})
		}
	}
	return reg
}

func (o owned) Mailbox(aor string) notifier.Mailbox {
	records, err := o.pn.get(aor)
	if err != nil {
		return o.pn.teamMailbox(aor)
	}
	return mailboxIn(records)
}

func mailboxIn(records []kv.Record) (box notifier.Mailbox) {
	if box.Exists = servicesIn(records).Mailbox(); box.Exists {
		box.Summary, _ = voicemail.Summary(records)
	}
	return box
}

func (o owned) Phones(aor string) []notifier.Phone { return o.pn.phonesOf(o.account(aor)) }

func (p *PN) phonesOf(a account) (phones []notifier.Phone) {
	for _, c := range registration.Normal(a.contacts) {
		phones = append(phones, notifier.Phone{Contact: c, Identity: a.aor, Sent: func(recordRoute []string) bool {
			flow := readToken(c.Path[0])
			return slices.ContainsFunc(recordRoute, func(entry string) bool {
				t := readToken(entry)
				return t.Remote == flow.Remote && t.Conn == flow.Conn
			})
		}})
	}
	return phones
}

// readToken reads an entry that a PN has written and stored, without checking its scope.
func readToken(entry string) flowToken {
	b := tokenBytes(entry)
	t, _ := decodeToken(b[min(len(b), macSize):])
	return t
}
