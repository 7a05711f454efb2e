//go:build integration || soak

package ring

import (
	"crypto/x509"
	"encoding/xml"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"bellwether/appliance/test/e2e/netns"
	"bellwether/appliance/test/e2e/sites"
	"bellwether/cscf/sipmsg"
)

// office is a ring of three: alice uses the first PN, bob the second, and the third owns both.
type office struct {
	*sites.Ring
	roots              *x509.CertPool
	inside             netns.Namespace // behind a NAT
	outside, elsewhere netns.Namespace // on the public LAN
	alicesPN, bobsPN   netip.Addr
	users              int
}

func (o *office) subscribe(t *testing.T) string {
	for {
		o.users++
		if user := fmt.Sprint(1000 + o.users); o.Owner(t, user) == o.Sites[2] {
			o.Sites[0].Subscribe(t, user)
			return user
		}
	}
}

// TestWhatOrdinaryPhonesDo starts each case with two phones on UDP without a NAT, of which
// only bob is registered.
func TestWhatOrdinaryPhonesDo(t *testing.T) {
	public := netns.NewLAN(t, [3]byte{192, 0, 2})
	o := &office{
		Ring: sites.Start(t, public, domain, 3), roots: x509.NewCertPool(),
		outside: public.NewHost(t, 50), elsewhere: public.NewHost(t, 77),
	}
	o.inside = netns.NewNAT(t, public, 201, [3]byte{192, 168, 1}, "fully-random").NewHost(t, 20)
	o.alicesPN, o.bobsPN = o.Sites[0].Public, o.Sites[1].Public
	certificate, err := os.ReadFile(o.Certificate)
	must(t, err)
	o.roots.AppendCertsFromPEM(certificate)
	sites.AwaitRing(t, o.Sites...)
	for _, tt := range []struct {
		name string
		run  func(t *testing.T, alice, bob *phone)
	}{
		{"the digest user name is the extension, with or without the domain", o.userNames},
		{"the address of the PN stands for the domain", o.addressAsDomain},
		{"a phone on UDP sends a large INVITE over TCP", o.largeInvite},
		{"the NAT gives a phone new ports", o.newPorts},
		{"a phone changes networks in a call", o.newAddress},
		{"one REGISTER adds and removes a contact of one instance", o.oldAndNewContact},
		{"a phone restarts eleven times without de-registering", o.restarts},
		{"a sips call is never sent in the clear", o.sipsCall},
		{"OPTIONS to the domain does not tell who is registered", o.optionsToDomain},
		{"an extension is dialled as a local number", o.localNumber},
		{"a phone does not get its own PUBLISH", o.ownPresence},
		{"a phone subscribes to its own registration", o.ownRegistration},
	} {
		t.Run(tt.name, func(t *testing.T) {
			alice, bob := o.newPhone(t, o.subscribe(t), o.outside, "UDP", o.alicesPN), o.newPhone(t, o.subscribe(t), o.outside, "UDP", o.bobsPN)
			bob.register(200)
			tt.run(t, alice, bob)
		})
	}
}

func (o *office) userNames(_ *testing.T, alice, _ *phone) {
	for _, login := range []string{alice.user, alice.user + "@" + domain} {
		password := alice.password
		alice.login, alice.password = login, "guessed"
		alice.register(403)
		alice.password = password
		alice.register(200)
	}
}

func (o *office) addressAsDomain(_ *testing.T, alice, bob *phone) {
	self := fmt.Sprintf("<sip:%s@%v>", alice.user, o.alicesPN)
	from := "From: " + self + ";tag=" + alice.user
	alice.send(alice.request("REGISTER", "sip:"+o.alicesPN.String(), from, "To: "+self))
	alice.expect(200)
	alice.calls(bob, alice.request("INVITE", fmt.Sprintf("sip:%s@%v", bob.user, o.alicesPN), from)).send(bob, "BYE", alice)
	bob.calls(alice, bob.request("INVITE", alice.aor()))
}

// largeInvite is RFC 3261 §18.1.1.
func (o *office) largeInvite(t *testing.T, alice, bob *phone) {
	udp, tcp := o.newPhone(t, alice.user, o.inside, "UDP", o.alicesPN), o.newPhone(t, alice.user, o.inside, "TCP", o.alicesPN)
	udp.register(200)
	tcp.contact = udp.contact
	invite, offer := tcp.request("INVITE", bob.aor()), "v=0\r\n"+strings.Repeat("a=rtpmap:96 opus/48000/2\r\n", 60)
	invite.SetBody("application/sdp", []byte(offer))
	d := tcp.calls(bob, invite)
	if got := string(d.invite.Body()); got != offer {
		t.Errorf("bob got the offer\n%s", got)
	}
	d.send(udp, "BYE", bob)

	neighbour := o.newPhone(t, alice.user, o.inside, "TCP", o.alicesPN)
	neighbour.password = "guessed"
	neighbour.send(neighbour.request("INVITE", bob.aor()))
	neighbour.expect(403)
}

func (o *office) newPorts(t *testing.T, alice, bob *phone) {
	alice = o.newPhone(t, alice.user, o.inside, "UDP", o.alicesPN)
	alice.register(200)
	// The NAT maps a new socket to a new port.
	remap := func() { alice.conn = o.newPhone(t, alice.user, o.inside, "UDP", o.alicesPN).conn }
	remap()
	d := alice.calls(bob, alice.request("INVITE", bob.aor()))
	d.send(bob, "INFO", alice)
	remap()
	d.send(alice, "BYE", bob)
}

// newAddress is RFC 3261 §12.2.2.
func (o *office) newAddress(t *testing.T, alice, bob *phone) {
	alice.register(200)
	d := alice.calls(bob, alice.request("INVITE", bob.aor()))
	moved := o.newPhone(t, alice.user, o.elsewhere, "UDP", o.alicesPN)
	moved.register(200, "Contact: <"+moved.contact+">, <"+alice.contact+">;expires=0")
	d.send(moved, "INVITE", bob)
	d.send(moved, "ACK", bob)
	d.send(bob, "BYE", moved)
}

// oldAndNewContact is RFC 3261 §10.3 step 7.
func (o *office) oldAndNewContact(t *testing.T, alice, bob *phone) {
	const instance = `;+sip.instance="<urn:uuid:00000000-0000-4000-8000-000000000001>"`
	alice.register(200, "Contact: <"+alice.contact+">"+instance)
	for _, order := range []string{"Contact: %[1]s, %[2]s", "Contact: %[2]s, %[1]s"} {
		moved := o.newPhone(t, alice.user, o.elsewhere, "UDP", o.alicesPN)
		got := moved.register(200, fmt.Sprintf(order, "<"+moved.contact+">"+instance, "<"+alice.contact+">"+instance+";expires=0"))
		if !slices.Equal(got, []string{moved.contact}) {
			t.Errorf("the contacts are %v, want %s", got, moved.contact)
		}
		bob.calls(moved, bob.request("INVITE", moved.aor()))
		alice = moved
	}
}

func (o *office) restarts(t *testing.T, alice, bob *phone) {
	first, got := alice.contact, alice.register(200)
	for range 10 {
		alice = o.newPhone(t, alice.user, o.outside, "UDP", o.alicesPN)
		got = alice.register(200)
	}
	if len(got) != 10 || slices.Contains(got, first) {
		t.Errorf("the contacts are %v, want ten without %s", got, first)
	}
	bob.calls(alice, bob.request("INVITE", alice.aor()))
}

// sipsCall is RFC 5630 §5.3, and RFC 3261 §16.6 step 4.
func (o *office) sipsCall(t *testing.T, alice, clear *phone) {
	secure := func(uri string) string { return "sips" + strings.TrimPrefix(uri, "sip") }
	alice, bob := o.newPhone(t, alice.user, o.outside, "TLS", o.alicesPN), o.newPhone(t, clear.user, o.inside, "TLS", o.bobsPN)
	alice.contact, bob.contact = secure(alice.contact), secure(bob.contact)
	from := "From: <" + secure(alice.aor()) + ">;tag=" + alice.user
	alice.send(alice.request("INVITE", secure(bob.aor()), from))
	alice.expect(480)

	bob.register(200)
	d := alice.calls(bob, alice.request("INVITE", secure(bob.aor()), from))
	routes := slices.Collect(d.invite.Elements(sipmsg.RecordRoute))
	if len(routes) == 0 || slices.ContainsFunc(routes, func(r string) bool { return !strings.HasPrefix(r, "<sips:") }) {
		t.Errorf("the route set is %v, want sips URIs", routes)
	}
	d.send(bob, "BYE", alice)
	clear.register(200) // which reads an INVITE that has come before
}

func (o *office) optionsToDomain(t *testing.T, alice, bob *phone) {
	for _, user := range []string{alice.user, bob.user, "nobody"} {
		stranger := o.newPhone(t, user, o.elsewhere, "UDP", o.alicesPN)
		stranger.write(stranger.request("OPTIONS", "sip:"+domain, "Contact: "))
		stranger.expect(200)
	}
}

// localNumber is RFC 3966 §5.1.5 and RFC 3261 §19.1.6.
func (o *office) localNumber(_ *testing.T, alice, bob *phone) {
	number := bob.user + ";phone-context=" + domain
	for _, uri := range []string{"tel:" + number, "sip:" + number + "@" + domain + ";user=phone"} {
		d := alice.calls(bob, alice.request("INVITE", uri))
		d.send(bob, "INFO", alice)
		d.send(alice, "BYE", bob)
	}
}

// ownPresence is RFC 3903 §6.
func (o *office) ownPresence(t *testing.T, _, bob *phone) {
	m := bob.request("PUBLISH", bob.aor(), "Event: presence", "Expires: 600", "Contact: ")
	m.SetBody("application/pidf+xml", []byte(`<presence xmlns="urn:ietf:params:xml:ns:pidf" entity="`+bob.aor()+
		`"><tuple id="a"><status><basic>open</basic></status></tuple></presence>`))
	bob.send(m)
	if ok := bob.expect(200); len(slices.Collect(ok.Named("SIP-ETag"))) != 1 {
		t.Errorf("want an entity tag, got\n%s", ok.Bytes())
	}
}

// ownRegistration is RFC 3680. The NOTIFY may overtake the 200 (RFC 6665 §4.1.2.4).
func (o *office) ownRegistration(t *testing.T, _, bob *phone) {
	bob.send(bob.request("SUBSCRIBE", bob.aor(), "Event: reg", "Accept: application/reginfo+xml", "Expires: 3600"))
	ok, notify := bob.read(), bob.read()
	if ok.IsRequest() {
		ok, notify = notify, ok
	}
	if ok.Status() != 200 || notify.Method() != "NOTIFY" || notify.CallID() != ok.CallID() || notify.FromTag() != ok.ToTag() || notify.ToTag() != ok.FromTag() {
		t.Fatalf("want 200 and a NOTIFY in its dialog, got\n%s\n%s", ok.Bytes(), notify.Bytes())
	}
	bob.write(notify.Response(200, "", ""))
	var info struct {
		State    string   `xml:"state,attr"`
		Contacts []string `xml:"registration>contact>uri"`
	}
	if err := xml.Unmarshal(notify.Body(), &info); err != nil || info.State != "full" || !slices.Equal(info.Contacts, []string{bob.contact}) {
		t.Errorf("want the full state with %s, got %v:\n%s", bob.contact, err, notify.Body())
	}
}
