package p2p

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"bellwether/appliance/ops/backup"
	"bellwether/controller/api"
	"bellwether/media/mediaserver/kv"
	"bellwether/media/mediaserver/voicemail"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func leaveMessage(t *testing.T, c Client, user, id string) {
	t.Helper()
	var audio kv.Blob
	eventually.NoError(t, soak.HangTimeout, func() (err error) {
		audio, err = kv.WriteBlob(t.Context(), c, kv.NewBlobID(), make([]byte, 800), time.Hour)
		return err
	})
	value, err := json.Marshal(voicemail.Message{Received: time.Now(), Audio: audio})
	must(t, errors.Join(err, c.Put(t.Context(), "sip:"+user+"@"+domain, kv.Record{Name: "voicemail/message/" + id, Value: value, TTL: time.Hour})))
}

func (o operator) backUp() backup.Backup {
	o.t.Helper()
	var made api.Backup
	eventually.NoError(o.t, soak.HangTimeout, func() (err error) {
		if made, err = o.Backup(o.t.Context(), ""); err == nil && len(made.Contents.Lacks) > 0 {
			err = fmt.Errorf("the backup has %+v", made.Contents)
		}
		return err
	})
	key, err := backup.ReadKey(made.Key)
	must(o.t, err)
	b, err := backup.Verify(o.t.Context(), made.File, key, nil)
	must(o.t, err)
	o.t.Cleanup(b.Close)
	return b
}

// hasMailboxes plays every message, and returns the last mailbox that is set aside.
func (o operator) hasMailboxes(want ...string) (aside string) {
	o.t.Helper()
	page, err := o.Mailboxes(o.t.Context(), api.MediaListQuery{})
	must(o.t, err)
	var got []string
	for _, row := range page.Mailboxes {
		box, err := o.Mailbox(o.t.Context(), row.User)
		must(o.t, err)
		user, id := api.CutSetAside(row.User)
		text := api.ShortName(user[len("sip:"):])
		if id != "" {
			text, aside = text+" aside", row.User
		}
		if box.HasPIN {
			text += " PIN"
		}
		for _, m := range box.Messages {
			_, err := o.VoiceMessage(o.t.Context(), row.User, m.ID)
			must(o.t, err)
			text += " " + m.ID
		}
		got = append(got, text)
	}
	if !slices.Equal(got, want) {
		o.t.Fatalf("the mailboxes are %q, want %q", got, want)
	}
	return aside
}

// officeWithBackup has ann and bob, each with a forwarding and a message, in a group.
func officeWithBackup(t *testing.T) (Client, operator, backup.Backup) {
	ctx, pn := t.Context(), newRing(t, 1, "carol")[0]
	o := operate(t, pn)
	done := func(_ any, err error) { t.Helper(); must(t, err) }
	for _, user := range []string{"ann", "bob"} {
		s := newSubscriber(user, "secret")
		s.Name = "Dr " + user
		must(t, o.AddSubscriber(ctx, s, false))
		done(o.SetUserServices(ctx, api.ServicesChange{User: user, ForwardBusy: new("carol")}))
		done(o.SetMailbox(ctx, user, api.MailboxChange{PIN: "4711"}))
		leaveMessage(t, pn.Client, user, "early")
	}
	done(o.SetRingGroup(ctx, api.RingGroupChange{Number: "60", Members: []string{"ann", "bob"}}))
	return pn.Client, o, o.backUp()
}

func TestARestoreGivesTheNextHolderNothing(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	c, o, b := officeWithBackup(t)
	must(t, o.RemoveSubscribers(ctx, []string{"ann@" + domain, "bob@" + domain}))
	must(t, o.AddSubscriber(ctx, newSubscriber("ann", "next"), false))
	_, err := o.RemoveExtension(ctx, api.ExtensionRemoval{Number: "60", Part: api.ExtensionGroup})
	must(t, err)
	o.hasServices("[]")
	if err := c.RestoreUser(ctx, b, "ann", nil); err == nil {
		t.Error("a user is restored whose number is taken")
	}
	plan, err := c.PlanRestore(ctx, b, "")
	if got := fmt.Sprint(plan); got != "{[bob@example.org] [] [ann@example.org] [] [bob@example.org] []}" {
		t.Errorf("the plan is %s, %v", got, err)
	}
	must(t, c.Restore(ctx, b, nil))
	o.hasServices("[] 60  [ann (has a new holder), bob together for 20s]")
	b.OldCredentials = true
	plan, err = c.PlanRestore(ctx, b, "")
	if got := fmt.Sprint(plan); got != "{[bob@example.org] [{bob@example.org carol}] [ann@example.org] [] [] []}" {
		t.Errorf("the plan with old credentials is %s, %v", got, err)
	}
	for range 2 {
		must(t, c.Restore(ctx, b, nil))
		o.hasServices("[forward when busy to carol] 60  [ann (has a new holder), bob together for 20s]")
		o.hasMailboxes("ann aside early", "bob PIN early")
	}

	_, err = o.SetMailbox(ctx, "bob", api.MailboxChange{Restore: "carol"})
	if e, _ := errors.AsType[*api.Error](err); e == nil || e.Code != api.NotFound {
		t.Errorf("a mailbox that is not set aside is taken: %v", err)
	}
	_, err = o.SetMailbox(ctx, "carol", api.MailboxChange{})
	must(t, err)
	leaveMessage(t, c, "carol", "own")
	_, err = o.SetMailbox(ctx, "carol", api.MailboxChange{Restore: o.hasMailboxes("ann aside early", "bob PIN early", "carol own")})
	must(t, err)
	o.hasMailboxes("bob PIN early", "carol own early")
	must(t, c.Restore(ctx, b, nil))
	must(t, o.RemoveMailbox(ctx, o.hasMailboxes("ann aside early", "bob PIN early", "carol own early")))
	o.hasMailboxes("bob PIN early", "carol own early") // with its own audio
}

func TestOneUserOfARingIsRestored(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	c, o, b := officeWithBackup(t)
	before, err := c.LookupUser(ctx, "ann")
	must(t, err)
	leaveMessage(t, c, "ann", "late")
	must(t, o.RemoveSubscribers(ctx, []string{"ann@" + domain, "bob@" + domain}))
	o.hasServices("[] 60  [ann (does not exist), bob (does not exist) together for 20s]")
	if err := c.RestoreUser(ctx, b, "nobody", nil); err == nil {
		t.Error("a user is restored whom the backup lacks")
	}
	for range 2 {
		must(t, c.RestoreUser(ctx, b, "ann", nil))
		o.hasServices("[forward when busy to carol] 60  [ann, bob (does not exist) together for 20s]")
		o.hasMailboxes("ann PIN late early", "bob aside early")
	}
	box, _ := o.Mailbox(ctx, "ann")
	if page, err := o.Mailboxes(ctx, api.MediaListQuery{}); box.Name != "Dr ann" || page.Mailboxes[0].Name != box.Name {
		t.Errorf("the mailbox is of %q, and listed as %+v, %v", box.Name, page, err)
	}
	after, _ := c.LookupUser(ctx, "ann")
	if s, err := o.Subscriber(ctx, "ann"); s.Name != "Dr ann" || after.Holder != before.Holder {
		t.Errorf("the user is %+v, %v, and the holder %d, was %d", s, err, after.Holder, before.Holder)
	}
}
