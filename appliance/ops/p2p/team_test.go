package p2p

import (
	"slices"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/appliance/ops/p2p/pnadmin"
	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/ha/chord"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv"
	"bellwether/packaging/eventually"
)

func TestAGroupsMailboxLightsItsMembersLamps(t *testing.T) {
	simulate(t, func(t *testing.T) {
		const team = "sip:60@" + domain
		members := []string{"1001", "1002", "1003", "1004"}
		ring := newRing(t, 2, append(members, "1009")...)
		admin := pnadmin.NewMedia(ring[0].Client, domain)
		if _, err := admin.SetMailbox(t.Context(), "60", api.MailboxChange{}); err == nil {
			t.Fatal("a number that is nothing has got a mailbox")
		}
		group := state.Extension{Number: "60", Group: &state.RingGroup{Members: []state.Target{"1001"}, Strategy: state.RingAll, RingSeconds: 20}}
		stored, err := cbor.Marshal(group)
		must(t, err)
		must(t, ring[0].Put(t.Context(), "dial/extensions/26", kv.Record{Name: "60", Value: stored}))
		_, err = admin.SetMailbox(t.Context(), "60", api.MailboxChange{Members: members})
		must(t, err)
		eventually.True(t, time.Minute, "every PN keeps the mailbox", func() bool {
			records, _ := ring[1].Get(t.Context(), team)
			return len(slices.DeleteFunc(records, func(r kv.Record) bool { return !chord.IsKeeper(r.Name) })) == len(ring)
		})
		subscribe := func(user string) *phone {
			p := newPhone(t, user, ring[1], true)
			p.register(200)
			p.call("SUBSCRIBE", team, "Event: message-summary")
			return p
		}
		subscribe("1009").expect(403)
		var phones []*phone
		for i, member := range members {
			phones = append(phones, subscribe(member))
			phones[i].subscribed()
		}
		must(t, ring[0].Put(t.Context(), team, kv.Record{Name: mediaserver.VoicemailPrefix + "message/a", Value: []byte("{}"), TTL: time.Hour}))
		for _, p := range phones {
			p.shows("1/0", true)
		}
		must(t, admin.RemoveMailbox(t.Context(), "60"))
		for _, p := range phones {
			p.shows("0/0", true)
		}
	})
}
