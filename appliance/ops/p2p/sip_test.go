package p2p

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"bellwether/cscf/sipmsg"
)

func contacts(ok *sipmsg.Message) string {
	var all []string
	for element := range ok.Elements(sipmsg.Contact) {
		a, _ := sipmsg.ParseNameAddr(element)
		all = append(all, a.URI)
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// The tests share a ring, and each has users of its own.
func TestSIP(t *testing.T) {
	simulate(t, func(t *testing.T) {
		var users []string
		for i := range 20 {
			users = append(users, fmt.Sprint(1000+i))
		}
		ring := newRing(t, 3, users...)
		for _, tt := range []struct {
			name string
			run  func(t *testing.T, ring []*node, alice, bob *phone)
		}{
			{"a phone registers at any PN and is called from any", anyToAny},
			{"the forms of a number", numberForms},
			{"contacts", contactRules},
			{"credentials", credentialRules},
			{"a call between phones behind NATs", callThroughPNs},
			{"a call follows a phone to another network", movedCall},
			{"a call between phones without NATs", directCall},
			{"a call is forked and cancelled", forkedCall},
			{"what a PN answers itself", ownAnswers},
		} {
			step(t, tt.name, func(t *testing.T) {
				alice, bob := newPhone(t, users[0], ring[0], true), newPhone(t, users[1], ring[1], true)
				users = users[2:]
				bob.register(200)
				tt.run(t, ring, alice, bob)
			})
		}
	})
}

func uriOf(p *phone) string { return "sip:" + p.user + "@" + domain }

func anyToAny(t *testing.T, ring []*node, alice, bob *phone) {
	for _, at := range ring {
		bob.server = at.SIP()
		bob.register(200)
		for _, from := range ring {
			alice.server = from.SIP()
			m := alice.reaches(bob, uriOf(bob), "P-Asserted-Identity: <sip:boss@example.org>", "Route: <sip:192.0.2.1;lr>")
			asserted, _ := m.Value(sipmsg.PAssertedIdentity)
			if _, routed := m.Value(sipmsg.Route); routed || bob.server != at.SIP() || asserted != "<"+uriOf(alice)+">" || strings.Contains(string(m.Bytes()), "response=") {
				t.Errorf("by way of %v, bob got\n%s", bob.server, m.Bytes())
			}
			alice.call("INVITE", uriOf(bob))
			m = bob.expect("INVITE")
			bob.respond(m, 180)
			if claimed, ok := alice.expect(180).Value(sipmsg.PAssertedIdentity); ok {
				t.Errorf("bob could claim to be %s", claimed)
			}
			bob.respond(m, 200)
			alice.send(inDialog(alice, "ACK", "sip:"+bob.contact, alice.expect(200), true))
			bob.expect("ACK")
		}
	}
}

func numberForms(_ *testing.T, ring []*node, alice, bob *phone) {
	for _, form := range []string{
		"sip:%s@EXAMPLE.org;user=phone", "sip:%s@pbx.example.org", "sip:%s@" + ring[2].SIP().String(),
		"tel:%s;phone-context=example.org", "sip:%s;phone-context=example.org@example.org;user=phone",
	} {
		alice.reaches(bob, fmt.Sprintf(form, bob.user))
	}
	for uri, status := range map[string]int{"sip:" + bob.user + "@other.example": 404, "sip:nobody@example.org": 404, "tel:+15550100": 404, uriOf(alice): 480} {
		alice.call("MESSAGE", uri)
		alice.expect(status)
	}
}

func contactRules(t *testing.T, _ []*node, alice, _ *phone) {
	const instance = `;+sip.instance="<urn:uuid:7>"`
	alice.register(200, "Contact: <sip:a@192.0.2.1>"+instance)
	if got := contacts(alice.register(200, "Contact: <sip:a@192.0.2.2>"+instance+", <sip:a@192.0.2.1>;expires=0"+instance)); got != "sip:a@192.0.2.2" {
		t.Errorf("after a move the contacts are %s", got)
	}
	alice.register(423, "Expires: 10")
	for port := range 11 {
		alice.register(200, fmt.Sprintf("Contact: <sip:a@192.0.2.3:%d>", 5000+port))
	}
	if got := contacts(alice.register(200, "Contact: ")); strings.Count(got, "sip:") != 10 || strings.Contains(got, ":5000") {
		t.Errorf("after eleven starts the contacts are %s", got)
	}
	alice.register(200, "Contact: *", "Expires: 0")
	if got := contacts(alice.register(200, "Contact: ")); got != "" {
		t.Errorf("after their removal the contacts are %s", got)
	}
}

func credentialRules(t *testing.T, ring []*node, alice, bob *phone) {
	replayed := alice.call("MESSAGE", uriOf(bob))
	bob.respond(bob.expect("MESSAGE"), 200)
	alice.expect(200)
	replayed.Set(sipmsg.ViaHeader, alice.via())
	alice.send(replayed)
	alice.expect(407)

	alice.call("MESSAGE", uriOf(bob), "From: <"+uriOf(bob)+">;tag=1")
	alice.expect(403)
	alice.register(403, "To: <"+uriOf(bob)+">")
	alice.send(alice.request("MESSAGE", uriOf(bob), "Route: <sip:term@example.org;lr>"))
	alice.expect(407)
	alice.send(alice.request("MESSAGE", "sip:"+bob.user+"@"+bob.contact, "To: <"+uriOf(bob)+">;tag=1"))
	alice.expect(407)

	forged := newPhone(t, alice.user, ring[0], true)
	forged.send(alice.authorized(alice.request("MESSAGE", uriOf(bob))))
	forged.expect(407)
	if m := alice.reaches(bob, uriOf(bob), `Authorization: Digest realm="example.org", response="0"`); strings.Contains(string(m.Bytes()), "response=") {
		t.Errorf("bob got credentials:\n%s", m.Bytes())
	}

	stranger := newPhone(t, "nobody", ring[0], true)
	alice.password = "guessed"
	if wrong, unknown := alice.register(403), stranger.register(403); wrong.Reason() != unknown.Reason() {
		t.Errorf("a wrong password gets %q, and a stranger %q", wrong.Reason(), unknown.Reason())
	}
	must(t, adminOf(t, ring[2]).RemoveSubscriber(t.Context(), bob.user))
	bob.register(403)
}

// inDialog returns a request of the dialog that a response has made.
func inDialog(p *phone, method, uri string, of *sipmsg.Message, caller bool) *sipmsg.Message {
	routes := slices.Collect(of.Elements(sipmsg.RecordRoute))
	from, _ := of.Value(sipmsg.From)
	to, _ := of.Value(sipmsg.To)
	if caller {
		slices.Reverse(routes)
	} else {
		from, to = to, from
	}
	return p.request(method, uri, "From: "+from, "To: "+to, "Call-ID: "+of.CallID(), "Route: "+strings.Join(routes, ", "))
}

func callThroughPNs(t *testing.T, ring []*node, alice, bob *phone) {
	alice.call("INVITE", uriOf(bob))
	invite := bob.expect("INVITE")
	bob.respond(invite, 180)
	alice.expect(180)
	bob.respond(invite, 200)
	ok := alice.expect(200)
	alice.send(inDialog(alice, "ACK", "sip:"+bob.contact, ok, true))
	bob.expect("ACK")

	for h, value := range map[sipmsg.Header]string{sipmsg.CallID: "another", sipmsg.From: "<sip:boss@example.org>;tag=1"} {
		other := inDialog(alice, "INFO", "sip:"+bob.contact, ok, true)
		other.Set(h, value)
		alice.send(other)
		alice.expect(407)
	}

	moved := newPhone(t, bob.user, ring[2], true) // with a new port, at any PN
	moved.send(inDialog(moved, "BYE", "sip:"+alice.contact, ok, false))
	alice.respond(alice.expect("BYE"), 200)
	moved.expect(200)
}

func movedCall(t *testing.T, ring []*node, alice, bob *phone) {
	alice.call("INVITE", uriOf(bob))
	bob.respond(bob.expect("INVITE"), 200)
	ok := alice.expect(200)
	for i, contact := range []string{bob.contact, "192.168.7.7:5060"} { // a new port at the NAT, then a new address
		moved := newPhone(t, bob.user, ring[2-i], true)
		moved.contact = contact
		moved.register(200)
		alice.send(inDialog(alice, "INFO", "sip:"+bob.user+"@"+contact, ok, true))
		moved.respond(moved.expect("INFO"), 200)
		alice.expect(200)
	}
}

func directCall(t *testing.T, _ []*node, alice, bob *phone) {
	bob.register(200, "Contact: *", "Expires: 0")
	alice.contact, bob.contact = alice.udp.LocalAddr().String(), bob.udp.LocalAddr().String()
	bob.register(200)
	alice.call("INVITE", uriOf(bob))
	bob.respond(bob.expect("INVITE"), 200)
	ok := alice.expect(200)
	if routes := slices.Collect(ok.Elements(sipmsg.RecordRoute)); len(routes) != 2 {
		t.Errorf("the dialog has the route set %q, want both PNs", routes)
	}
	ok.Remove(sipmsg.RecordRoute) // as in a call that began before an upgrade
	alice.send(inDialog(alice, "ACK", "sip:"+bob.contact, ok, true))
	bob.expect("ACK")
	alice.send(alice.authorized(inDialog(alice, "BYE", "sip:"+bob.contact, ok, true)))
	bob.respond(bob.expect("BYE"), 200)
	alice.expect(200)
	alice.send(alice.authorized(inDialog(alice, "BYE", "sip:192.0.2.1", ok, true)))
	alice.expect(481)
}

func forkedCall(t *testing.T, ring []*node, alice, bob *phone) {
	mobile := newPhone(t, bob.user, ring[2], false)
	mobile.register(200)
	invite := alice.call("INVITE", uriOf(bob))
	var ringing []*sipmsg.Message
	for _, p := range []*phone{bob, mobile} {
		ringing = append(ringing, p.expect("INVITE"))
		p.respond(ringing[len(ringing)-1], 100)
	}
	bob.respond(ringing[0], 180)
	alice.expect(180)
	via, _ := invite.Value(sipmsg.ViaHeader)
	cseq, _ := invite.CSeq()
	alice.send(alice.request("CANCEL", uriOf(bob), "Via: "+via, "Call-ID: "+invite.CallID(), fmt.Sprint("CSeq: ", cseq, " CANCEL")))
	alice.expect(200)
	for i, p := range []*phone{bob, mobile} {
		p.respond(p.expect("CANCEL"), 200)
		p.respond(ringing[i], 487)
		p.expect("ACK")
	}
	alice.expect(487)
}

func ownAnswers(_ *testing.T, _ []*node, alice, bob *phone) {
	for _, tt := range []struct {
		m      *sipmsg.Message
		status int
	}{
		{alice.request("OPTIONS", "sip:"+domain), 200},
		{alice.request("PUBLISH", uriOf(alice), "Event: dialog"), 489},
		{alice.request("MESSAGE", uriOf(bob), "Proxy-Require: sec-agree"), 420},
		{alice.request("MESSAGE", "sips:"+bob.user+"@"+domain), 403},
		{alice.request("MESSAGE", uriOf(bob), "From: <sip:a@other.example>;tag=1"), 403},
		{alice.request("MESSAGE", uriOf(bob), "Max-Forwards: many"), 400},
		{alice.request("MESSAGE", uriOf(bob), "Subject: "+strings.Repeat("x", 17_000)), 513},
	} {
		alice.send(tt.m)
		alice.expect(tt.status)
	}
}

func TestRegistrationsOutliveTwoOfFivePNs(t *testing.T) {
	simulate(t, func(t *testing.T) {
		var users []string
		for i := range 20 {
			users = append(users, fmt.Sprint(1000+i))
		}
		ring := newRing(t, 5, users...)
		var phones []*phone
		for i, user := range users {
			phones = append(phones, newPhone(t, user, ring[i%5], i%5 >= 2)) // those of the PNs that stop have no NAT
			phones[i].register(200)
		}
		ring[0].stop()
		ring[1].stop()
		for _, p := range phones[3:] {
			phones[2].reaches(p, uriOf(p))
		}
		if err := ring[2].Forget(t.Context(), string(ring[3].Peer())); err == nil {
			t.Error("a PN that is up is forgotten")
		}
		must(t, ring[2].Forget(t.Context(), string(ring[0].Peer())))
		if l, err := ring[4].Client.Ring(t.Context()); err != nil || len(l.PNs) != 4 {
			t.Errorf("got %+v, %v, want three PNs up and one down", l, err)
		}
	})
}
