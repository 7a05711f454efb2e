package p2p

import (
	"fmt"
	"testing"

	"bellwether/controller/api"
	"bellwether/controller/state"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

// awaitMailboxes waits for so many mailboxes in use, and so many that are set aside.
func awaitMailboxes(t *testing.T, admin mediaserver.Admin, used, aside int) {
	t.Helper()
	eventually.NoError(t, soak.HangTimeout, func() error {
		page, err := admin.Mailboxes(t.Context(), api.MediaListQuery{})
		count := map[bool]int{}
		for _, b := range page.Mailboxes {
			count[b.SetAsideUntil.IsZero()]++
		}
		if err != nil || count[true] != used || count[false] != aside {
			return fmt.Errorf("the ring has %+v, %v", page.Mailboxes, err)
		}
		return nil
	})
}

func TestTheClustersNextSubscriberGetsNoMailboxInTheRing(t *testing.T) {
	simulate(t, func(t *testing.T) {
		const aor = "sip:1001@" + domain
		c := newCluster(t, "1001")
		admin := mediaserver.Admin{Store: c.Client, Domain: domain}
		create := func() {
			c.awaitSubscriber("1001", true)
			_, err := admin.SetMailbox(t.Context(), "1001", api.MailboxChange{PIN: "4711"})
			must(t, err)
		}
		create()
		records, err := c.Get(t.Context(), aor)
		must(t, err)
		want := state.UserServices{RingSeconds: 20, Owner: c.State().OwnerOf(aor)}
		if r, _ := kv.Find(records, "services"); string(r.Value) != string(want.Encode()) {
			t.Errorf("the services are %x, want %x", r.Value, want.Encode())
		}

		c.set("!1001") // barring takes nothing away
		c.awaitSubscriber("1001", false)
		c.set("1001")
		c.awaitSubscriber("1001", true)
		awaitMailboxes(t, admin, 1, 0)

		sub, _ := c.State().SubscriberByIdentity(aor)
		c.apply(c.State(), state.Command{RemoveSubscriber: &state.RemoveSubscriber{IMPI: sub.IMPI}},
			state.Command{PutSubscribers: &state.PutSubscribers{Subscribers: []state.Subscriber{sub}}}) // with the same password
		awaitMailboxes(t, admin, 0, 1)

		c.set()
		c.awaitSubscriber("1001", false)
		c.set("1001")
		create()
		c.set()
		awaitMailboxes(t, admin, 0, 2)
	})
}

func TestANewSubscriberOfARingGetsNoMailboxThatWasLeft(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newRing(t, 1)[0]
		admin := mediaserver.Admin{Store: n.Client, Domain: domain}
		for used := range 2 { // the second time only the password changes
			_, err := admin.SetMailbox(t.Context(), "1001", api.MailboxChange{PIN: "4711"})
			must(t, err)
			_, err = n.SetPassword(t.Context(), "1001", password)
			must(t, err)
			awaitMailboxes(t, admin, used, 1)
		}
	})
}
