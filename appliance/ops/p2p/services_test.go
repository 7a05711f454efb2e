package p2p

import (
	"encoding/xml"
	"fmt"
	"slices"
	"strings"
	"testing"

	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
	"bellwether/media/mediaserver"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func header(m *sipmsg.Message, name string) string {
	return strings.Join(slices.Collect(m.Named(name)), ", ")
}

// subscribed returns the 200 to a SUBSCRIBE and the first NOTIFY, which may come in any order.
func (p *phone) subscribed() (ok, notify *sipmsg.Message) {
	p.t.Helper()
	if ok, notify = p.receive(), p.receive(); ok.IsRequest() {
		ok, notify = notify, ok
	}
	if ok.Status() != 200 || notify.Method() != "NOTIFY" || notify.FromTag() != ok.ToTag() || notify.ToTag() != ok.FromTag() {
		p.t.Fatalf("got\n%s\n%s", ok.Bytes(), notify.Bytes())
	}
	if !strings.Contains(header(notify, "Record-Route"), "@"+p.server.String()) {
		p.t.Errorf("the dialog of the NOTIFY does not pass the phone's PN:\n%s", notify.Bytes())
	}
	p.respond(notify, 200)
	return ok, notify
}

// registrationState returns the version and the contacts in a NOTIFY, and the subscription's state.
func registrationState(t *testing.T, notify *sipmsg.Message) string {
	var info struct {
		Version  int      `xml:"version,attr"`
		Contacts []string `xml:"registration>contact>uri"`
	}
	must(t, xml.Unmarshal(notify.Body(), &info))
	slices.Sort(info.Contacts)
	state, _, _ := strings.Cut(header(notify, "Subscription-State"), ";")
	return fmt.Sprint(info.Version, " ", info.Contacts, " ", state)
}

func TestAPhoneWatchesItsOwnRegistration(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 3, "1001", "1002")
		u, err := ring[0].LookupUser(t.Context(), "1001")
		must(t, err)
		owner := slices.IndexFunc(ring, func(n *node) bool { return string(n.Peer()) == u.Owner })
		alice, second := newPhone(t, "1001", ring[(owner+1)%3], true), newPhone(t, "1001", ring[(owner+2)%3], true)
		want := func(notify *sipmsg.Message, want string) {
			t.Helper()
			if got := registrationState(t, notify); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		alice.register(200, "Contact: <sip:a@192.0.2.1>")
		alice.call("SUBSCRIBE", "sip:1002@"+domain, "Event: reg")
		alice.expect(403)
		alice.call("SUBSCRIBE", uriOf(alice), "Event: reg", "Expires: 600000")
		ok, notify := alice.subscribed()
		want(notify, "0 [sip:a@192.0.2.1] active")

		second.register(200, "Contact: <sip:b&c@192.0.2.2>")
		notify = alice.expect("NOTIFY")
		alice.respond(notify, 200)
		want(notify, "1 [sip:a@192.0.2.1 sip:b&c@192.0.2.2] active")

		// The write of the next subscriber follows that of the subscription to the replicas.
		_, err = ring[owner].SetPassword(t.Context(), "1001", password)
		must(t, err)
		ring[owner].stop()
		end := inDialog(alice, "SUBSCRIBE", uriOf(alice), ok, true)
		end.Add(sipmsg.Event, "reg")
		end.Add(sipmsg.Expires, "0")
		alice.send(alice.authorized(end))
		_, notify = alice.subscribed()
		want(notify, "2 [sip:a@192.0.2.1 sip:b&c@192.0.2.2] terminated")
	})
}

const offer = "v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\ns=-\r\nc=IN IP4 127.0.0.1\r\nt=0 0\r\nm=audio 9 RTP/AVP 0\r\na=sendonly\r\n"

func (p *phone) dial(uri string, headers ...string) {
	p.t.Helper()
	m := p.request("INVITE", uri, headers...)
	m.SetBody("application/sdp", []byte(offer))
	p.send(p.authorized(m))
}

// answeredByMedia expects the answer of the media server of the phone's own PN, and hangs up.
func (p *phone) answeredByMedia() {
	p.t.Helper()
	ok := p.receive()
	if ok.Status() == 180 {
		ok = p.receive()
	}
	if !strings.Contains(string(ok.Body()), "c=IN IP4 "+p.server.Addr().String()+"\r\n") {
		p.t.Errorf("the answer is not that of %v:\n%s", p.server, ok.Bytes())
	}
	p.send(inDialog(p, "BYE", p.acknowledge(ok), ok, true))
	p.expect(200)
}

// acknowledge sends the ACK of a 2xx, and returns the remote target.
func (p *phone) acknowledge(ok *sipmsg.Message) string {
	contact, _ := sipmsg.ParseNameAddr(header(ok, "Contact"))
	ack := inDialog(p, "ACK", contact.URI, ok, true)
	cseq, _ := ok.CSeq()
	ack.Set(sipmsg.CSeq, fmt.Sprint(cseq, " ACK"))
	p.send(ack)
	return contact.URI
}

func TestCallsGoToTheMailbox(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 3, "1001", "1002")
		alice, bob := newPhone(t, "1001", ring[0], true), newPhone(t, "1002", ring[1], true)
		alice.dial(uriOf(bob))
		alice.expect(480)

		admin := mediaserver.Admin{Store: ring[2].Client, Domain: domain}
		_, err := admin.SetMailbox(t.Context(), bob.user, api.MailboxChange{PIN: "4711", RingSeconds: 120})
		must(t, err)
		alice.dial(uriOf(bob))
		alice.answeredByMedia()

		bob.register(200)
		bob.call("SUBSCRIBE", uriOf(bob), "Event: message-summary")
		if _, notify := bob.subscribed(); !strings.Contains(string(notify.Body()), "Messages-Waiting: no") {
			t.Errorf("got\n%s", notify.Bytes())
		}
		for _, number := range []string{"*97", "%2A98"} {
			bob.dial("sip:" + number + "@" + domain)
			bob.answeredByMedia()
		}
		refuse := func(status int) {
			bob.respond(bob.expect("INVITE"), status)
			bob.expect("ACK")
		}
		for _, status := range []int{486, 603, 480} {
			alice.dial(uriOf(bob))
			refuse(status)
			alice.answeredByMedia()
		}
		for _, second := range []int{488, 482, 503} {
			alice.dial(uriOf(bob))
			refuse(488)
			refuse(second) // with more codecs, since the call is relayed
			alice.answeredByMedia()
		}
		alice.dial(uriOf(bob), `Reject-Contact: *;actor="msg-taker"`)
		refuse(486)
		alice.expect(486)

		_, err = admin.SetMailbox(t.Context(), bob.user, api.MailboxChange{RingSeconds: 1})
		must(t, err)
		alice.dial(uriOf(bob))
		bob.respond(bob.expect("INVITE"), 180)
		alice.answeredByMedia()
		if cancel := bob.expect("CANCEL"); header(cancel, "Reason") != "" {
			t.Errorf("the phone does not list a missed call:\n%s", cancel.Bytes())
		}
	})
}

func TestASubscriberIsRemovedWithItsMailbox(t *testing.T) {
	simulate(t, func(t *testing.T) {
		n := newRing(t, 1, "1001")[0]
		admin := mediaserver.Admin{Store: n.Client, Domain: domain}
		_, err := admin.SetMailbox(t.Context(), "1001", api.MailboxChange{PIN: "4711"})
		must(t, err)
		must(t, adminOf(t, n).RemoveSubscriber(t.Context(), "1001"))
		if left, err := n.Get(t.Context(), "sip:1001@"+domain); err != nil || len(left) != 1 || left[0].Name != "former-values" {
			t.Errorf("got %v, %v; want only the fingerprints that keep an import from adding the user again", left, err)
		}
	})
}

func TestAnOrdinaryNodeServesPhonesAndIsPromoted(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 3, "1001", "1002")
		s := *settingsOf(t, ring[0].newToken(t))
		s.Ordinary = true
		ordinary := start(t, newDir(t), &s)
		self := func() api.PN {
			r, err := ordinary.Client.Ring(t.Context())
			must(t, err)
			return r.PNs[slices.IndexFunc(r.PNs, func(m api.PN) bool { return m.Address == r.Self })]
		}
		before := self()
		super := slices.IndexFunc(ring, func(n *node) bool { return string(n.Peer()) == before.AttachedTo })
		if before.Tier != api.OrdinaryNode || super < 0 || before.Share != 0 {
			t.Fatalf("got %+v", before)
		}
		other := ring[(super+1)%3]
		alice, bob := newPhone(t, "1001", other, true), newPhone(t, "1002", ordinary, true)
		bob.register(200)
		both := func() {
			t.Helper()
			alice.register(200)
			alice.reaches(bob, uriOf(bob))
			bob.reaches(alice, uriOf(alice))
		}
		both()
		ring[super].stop()
		both()
		eventually.NoError(t, soak.HangTimeout, func() error {
			if got := self().AttachedTo; got == before.AttachedTo || got == "" {
				return fmt.Errorf("after the end of its super node it is attached to %q", got)
			}
			return nil
		})
		must(t, ordinary.Promote(t.Context(), string(ordinary.Peer())))
		both()
		ordinary.stop()
		ordinary = start(t, ordinary.Dir, nil)
		eventually.NoError(t, soak.HangTimeout, func() error {
			if got := self(); got.Tier != api.SuperNode || got.Users+got.Replicas != 2 {
				return fmt.Errorf("after its promotion and a restart its tier is %s, with %d users and %d replicas", got.Tier, got.Users, got.Replicas)
			}
			return nil
		})
	})
}
