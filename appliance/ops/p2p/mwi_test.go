package p2p

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fxamacker/cbor/v2"

	"bellwether/controller/api"
	"bellwether/media/mediaserver"
	"bellwether/media/mediaserver/kv"
)

// shows answers NOTIFYs until one has the counts. A PN that takes over may repeat the one before.
func (p *phone) shows(counts string, subscribed bool) {
	p.t.Helper()
	for range 2 {
		m := p.expect("NOTIFY")
		if p.respond(m, 200); (m.ToTag() != "") != subscribed {
			p.t.Fatalf("subscribed: %v, and got\n%s", subscribed, m.Bytes())
		}
		if strings.Contains(string(m.Body()), "Voice-Message: "+counts) {
			return
		}
	}
	p.t.Fatalf("the lamp does not show %s", counts)
}

func TestTheLampOutlastsTheOwner(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 2, "1001", "1002")
		u, err := ring[0].LookupUser(t.Context(), "1001")
		must(t, err)
		if string(ring[0].Peer()) != u.Owner {
			slices.Reverse(ring)
		}
		owner, other := ring[0], ring[1]
		desk, plain := newPhone(t, "1001", other, false), newPhone(t, "1001", other, true)
		desk.register(200)
		desk.call("SUBSCRIBE", "sip:1002@"+domain, "Event: message-summary")
		desk.expect(403)
		desk.call("SUBSCRIBE", "sip:*97@"+domain, "Event: message-summary")
		if _, notify := desk.subscribed(); !strings.Contains(string(notify.Body()), "Messages-Waiting: no") {
			t.Errorf("without a mailbox got\n%s", notify.Bytes())
		}
		admin := mediaserver.Admin{Store: other.Client, Domain: domain}
		_, err = admin.SetMailbox(t.Context(), "1001", api.MailboxChange{})
		must(t, err)
		deposit := func(id string, ttl time.Duration) {
			must(t, other.Put(t.Context(), u.AOR, kv.Record{Name: mediaserver.VoicemailPrefix + "message/" + id, Value: []byte("{}"), TTL: ttl}))
		}
		both := func(counts string) {
			t.Helper()
			desk.shows(counts, true)
			plain.shows(counts, false)
		}
		deposit("a", time.Hour)
		plain.register(200)
		both("1/0")

		owner.stop()
		deposit("b", time.Hour)
		both("2/0")
		start(t, owner.Dir, nil)
		deposit("b", 100*time.Millisecond)
		both("1/0")
		must(t, admin.RemoveMailbox(t.Context(), "1001"))
		both("0/0")
	})
}

func TestASubscriptionOfTheEarlierFormGoesOn(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newRing(t, 1, "1001")[0]
		alice := newPhone(t, "1001", n, true)
		alice.call("SUBSCRIBE", uriOf(alice), "Event: reg", "Expires: 0")
		ok, _ := alice.subscribed() // for its route
		earlier, err := cbor.Marshal(map[int]any{
			1: ok.CallID(), 2: "<" + uriOf(alice) + ">;tag=earlier", 3: header(ok, "To"), 4: "sip:a@192.0.2.1", 5: header(ok, "Record-Route"), 6: "reg", 7: 5,
		})
		must(t, err)
		must(t, n.Put(t.Context(), uriOf(alice), kv.Record{Name: "subscription/a", Value: earlier, TTL: time.Hour}))
		newPhone(t, "1001", n, true).register(200)
		notify := alice.expect("NOTIFY")
		if got := registrationState(t, notify); !strings.HasPrefix(got, "5 ") || header(notify, "CSeq") != "6 NOTIFY" || notify.FromTag() != ok.ToTag() {
			t.Errorf("got\n%s", notify.Bytes())
		}
	})
}
