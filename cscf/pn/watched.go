package pn

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"bellwether/controller/machine/cadence"
	"bellwether/cscf/pn/directory"
	"bellwether/cscf/pn/flowtoken"
	"bellwether/cscf/pn/peers"
	"bellwether/cscf/service/notifier"
	"bellwether/cscf/service/registration"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
)

// A user's owner is the notifier of the user's registration state and message summary. The
// subscriptions are records of the user, so the next owner goes on with them.

const (
	// A scan finds what no request shows: users that have come from another owner, and expiries.
	scanInterval = time.Minute
	// scanDelay is how long the ring has to settle before the scan that follows a change.
	scanDelay = 3 * time.Second
)

// userEvents is the notifier of the users that a PN owns.
type userEvents struct {
	ctx      context.Context
	dir      *directory.Directory
	peers    *peers.Peers
	notifier *notifier.Notifier
	rescan   chan struct{} // capacity 1; see scanUsers
	teams    sync.Map      // the members of each mailbox that has had any; see teamChanged
}

func newUserEvents(ctx context.Context, dir *directory.Directory, ring *peers.Peers, cfg notifier.Config) *userEvents {
	ev := &userEvents{ctx: ctx, dir: dir, peers: ring, rescan: make(chan struct{}, 1)}
	cfg.Mailboxes, cfg.Users, cfg.Shared = owned{ev}, owned{ev}, notifierRecords{dir}
	ev.notifier = notifier.New(cfg)
	dir.WatchShared(ev.teamChanged)
	dir.WatchRevocations(ev.notifier.Update)
	dir.WatchNetworks(ev.notifier.Reject)
	return ev
}

// owned implements notifier.Users and notifier.Mailboxes for the users that a PN owns. A user's
// address stands for the IMPI.
type owned struct{ *userEvents }

func (o owned) account(aor string) directory.Account {
	records, _ := o.dir.Owned(aor)
	return directory.ReadAccount(aor, records)
}

func (owned) IMPI(aor string) string { return aor }

func (owned) Dialogs(_, _ string) []notifier.Dialog { return nil }

func (o owned) MayWatch(w notifier.Watcher, t notifier.Topic) bool {
	return o.account(w.IMPI).Password != nil && (t.Identity == w.IMPI || slices.Contains(o.membersOf(t.Identity), w.IMPI))
}

// Registration dates a contact by the version of its record, which unlike the TTL stays the same.
func (o owned) Registration(aor string) notifier.Registration {
	reg := notifier.Registration{Identities: []string{aor}}
	records, _ := o.dir.Stored(aor)
	present := o.account(aor).Credential()
	for _, r := range records {
		if !strings.HasPrefix(r.Name, directory.ContactPrefix) {
			continue
		}
		c, ok := directory.DecodeContact(r.Value)
		if ok && !c.Credential.RevokedBy(present) && len(registration.Normal([]registration.Contact{{URI: c.URI, Params: c.Params}})) > 0 {
			since := time.UnixMicro(int64(r.Version)).UTC()
			reg.Contacts = append(reg.Contacts, notifier.Contact{Key: r.Name, URI: c.URI, Since: since, Expires: since.Add(c.Lifetime)})
		}
	}
	return reg
}

func (o owned) Mailbox(aor string) notifier.Mailbox {
	records, err := o.dir.Owned(aor)
	if err != nil {
		return o.teamMailbox(aor)
	}
	return mailboxIn(records)
}

func mailboxIn(records []kv.Record) (box notifier.Mailbox) {
	if box.Exists = directory.ServicesIn(records).Mailbox(); box.Exists {
		box.Summary, _ = voicemail.Summary(records)
	}
	return box
}

func (o owned) Phones(aor string) []notifier.Phone { return o.phonesOf(o.account(aor)) }

func (ev *userEvents) phonesOf(a directory.Account) (phones []notifier.Phone) {
	for _, c := range registration.Normal(a.Contacts) {
		phones = append(phones, notifier.Phone{Contact: c, Identity: a.AOR, Sent: func(recordRoute []string) bool {
			flow := flowtoken.Read(c.Path[0])
			return slices.ContainsFunc(recordRoute, func(entry string) bool {
				t := flowtoken.Read(entry)
				return t.Remote == flow.Remote && t.Conn == flow.Conn
			})
		}})
	}
	return phones
}

// notifyRegistered follows a REGISTER that has changed the contacts of a, which is as before it.
func (ev *userEvents) notifyRegistered(a directory.Account, callID string) {
	if slices.ContainsFunc(a.Records, directory.IsNotifierRecord) {
		ev.notifier.Update(a.AOR)
	}
	ev.notifier.Registered(a.AOR, callID, slices.ContainsFunc(a.Records, isMailboxRecord))
}

func isMailboxRecord(r kv.Record) bool { return strings.HasPrefix(r.Name, mediaserver.VoicemailPrefix) }

// mailboxChanged follows each write of records of a key that this PN owns.
func (ev *userEvents) mailboxChanged(key string, changed []kv.Record) {
	if slices.ContainsFunc(changed, isMailboxRecord) {
		ev.scanUser(key)
	}
}

// ringChanged asks for a scan. It does not block.
func (ev *userEvents) ringChanged() {
	select {
	case ev.rescan <- struct{}{}:
	default:
	}
}

func (ev *userEvents) scanUsers() {
	for cadence.Sleep(ev.ctx, scanDelay) {
		ev.notifier.UpdateAll() // which forgets the users of other owners
		for _, r := range ev.peers.Ring.Select(func(_, name string) bool { return directory.IsPassword(name) }) {
			ev.scanUser(r.Key)
		}
		select {
		case <-ev.rescan:
		case <-time.After(scanInterval - scanDelay):
		case <-ev.ctx.Done():
		}
	}
}

// scanUser updates a user's watchers and lamps now, and when a record expires before the next scan.
func (ev *userEvents) scanUser(aor string) {
	records, _ := ev.dir.Owned(aor)
	if mailboxIn(records).Empty() && !slices.ContainsFunc(records, directory.IsNotifierRecord) {
		return
	}
	ev.notifier.Update(aor)
	for _, r := range records {
		if r.TTL > 0 && r.TTL < scanInterval {
			time.AfterFunc(r.TTL+peers.RetryDelay, func() { ev.notifier.Update(aor) })
		}
	}
}
