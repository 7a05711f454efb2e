package p2p

import (
	"errors"
	"fmt"
	"testing"

	"bellwether/controller/api"
	"bellwether/media/mediaserver/email"
	"bellwether/media/mediaserver/email/emailtest"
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

	server := emailtest.Start(t, email.StartTLS)
	done(here.SetVoicemailSettings(ctx, server.Settings()))
	done(here.SetMailbox(ctx, "60", api.MailboxChange{Members: []string{"bob"}}))
	done(here.SetRoom(ctx, api.RoomChange{Number: "70", PIN: new("4711")}))
	done(here.SetHours(ctx, api.HoursChange{Number: "alice", Hours: new("mon 09:00-17:00"), Timezone: new("UTC"), Closed: new("bob"), NightBy: []string{"bob"}}))
	b := here.backUp()
	fresh := newRing(t, 1)[0]
	eventually.NoError(t, soak.HangTimeout, func() error { return fresh.Restore(ctx, b, nil) })
	restored := operate(t, fresh)
	restored.hasServices(all + " 70  [<nil>] alice  [<nil>]")
	if e, err := restored.Extensions(ctx); err != nil || !e[1].Room.HasPIN || e[2].Hours.Hours != "mon 09:00-17:00" || e[2].Hours.NightUsers() != "bob" {
		t.Errorf("the restored room and hours are %+v, %v", e, err)
	}
	if box, err := restored.Mailbox(ctx, "60"); err != nil || len(box.Members) != 1 {
		t.Errorf("the team's restored mailbox is %+v, %v", box, err)
	}
	must(t, restored.SendTestEmail(ctx, "bob@example.org")) // which takes the CA and the password
	done(here.RemoveExtension(ctx, api.ExtensionRemoval{Number: "70", Part: api.ExtensionRoom}))
	there.hasServices(all + " alice  [<nil>]")

	must(t, here.RemoveSubscriber(ctx, "alice@"+domain))
	there.hasServices("[] 60  [alice (does not exist), bob together for 20s]")
	must(t, here.AddSubscriber(ctx, newSubscriber("alice", "another"), false))
	must(t, here.AddSubscriber(ctx, newSubscriber("60", "another"), false))
	there.hasServices("[] 60 is also a subscriber, which gets the calls [alice (has a new holder), bob together for 20s]")
	done(there.RemoveExtension(ctx, api.ExtensionRemoval{Number: "60", Part: api.ExtensionGroup}))
	here.hasServices("[]")
}
