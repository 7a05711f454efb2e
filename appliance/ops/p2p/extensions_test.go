package p2p

import (
	"errors"
	"fmt"
	"testing"

	"bellwether/appliance/ops/backup"
	"bellwether/controller/api"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// hasServices waits until a PN describes the users' services and the groups by a text.
func (o operator) hasServices(want string) {
	o.t.Helper()
	eventually.NoError(o.t, soak.HangTimeout, func() error {
		users, errUsers := o.UserServices(o.t.Context(), "")
		extensions, errExtensions := o.Extensions(o.t.Context())
		got := fmt.Sprint(users)
		for _, e := range extensions {
			got += fmt.Sprintf(" %s %s [%v]", e.Number, e.Problem, e.Group)
		}
		if err := errors.Join(errUsers, errExtensions); err != nil || got != want {
			return fmt.Errorf("the PN has %q, %v; want %q", got, err, want)
		}
		return nil
	})
}

func TestServicesAndGroupsAreOnEveryPNAndInABackup(t *testing.T) {
	t.Parallel()
	ctx, ring := t.Context(), newRing(t, 2, "alice", "bob")
	here, there := operate(t, ring[0]), operate(t, ring[1])
	done := func(_ any, err error) { t.Helper(); must(t, err) }
	done(here.SetUserServices(ctx, api.ServicesChange{User: "alice", ForwardBusy: new("bob")})) // the first part of the dial plan
	done(here.SetMailbox(ctx, "alice", api.MailboxChange{}))
	done(here.SetUserServices(ctx, api.ServicesChange{User: "alice", ForwardNoAnswer: new("mailbox")}))
	done(there.SetRingGroup(ctx, api.RingGroupChange{Number: "60", Members: []string{"alice", "bob"}}))
	const all = "[forward when busy to bob; forward on no answer to mailbox:alice] 60  [alice, bob together for 20s]"
	here.hasServices(all)
	there.hasServices(all)

	var made api.Backup
	eventually.NoError(t, soak.HangTimeout, func() (err error) {
		if made, err = here.Backup(ctx, ""); err == nil && len(made.Contents.Lacks) > 0 {
			err = fmt.Errorf("the backup has %+v", made.Contents)
		}
		return err
	})
	key, err := backup.ReadKey(made.Key)
	must(t, err)
	b, err := backup.Verify(ctx, made.File, key, nil)
	must(t, err)
	defer b.Close()
	fresh := newRing(t, 1)[0]
	eventually.NoError(t, soak.HangTimeout, func() error { return fresh.Restore(ctx, b, nil) })
	operate(t, fresh).hasServices(all)

	must(t, here.RemoveSubscriber(ctx, "alice@"+domain))
	there.hasServices("[] 60  [alice (does not exist), bob together for 20s]")
	must(t, here.AddSubscriber(ctx, newSubscriber("alice", "another"), false))
	must(t, here.AddSubscriber(ctx, newSubscriber("60", "another"), false))
	there.hasServices("[] 60 is also a subscriber, which gets the calls [alice, bob together for 20s]")
	done(there.RemoveExtension(ctx, api.ExtensionRemoval{Number: "60", Part: api.ExtensionGroup}))
	here.hasServices("[]")
}
