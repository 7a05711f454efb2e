package dispatch

import (
	"testing"

	"bellwether/controller/state"
	"bellwether/cscf/routing/home"
	"bellwether/cscf/routing/token"
	"bellwether/cscf/sipmsg"
)

func TestAMessageStaysOnlyWhereEveryFrontWouldSendIt(t *testing.T) {
	sealer, err := token.NewSealer("c1", secret)
	if err != nil {
		t.Fatal(err)
	}
	route := func(g uint32) string {
		return "Route: <sip:" + sealer.Seal(token.Token{Mode: token.Binding, Group: g, Binding: 7}) + "@192.0.2.1;lr>"
	}
	via := func(g uint32) string {
		return "Via: SIP/2.0/UDP 192.0.2.1;branch=" + token.Branch(sealer.Seal(token.Token{Mode: token.Via, Group: g}), "x")
	}
	const alice, bob = "From: <sip:alice@ims.test>;tag=f", " sip:bob@ims.test SIP/2.0"
	at := func(g state.GroupID) map[sipmsg.Flow]state.GroupID { return map[sipmsg.Flow]state.GroupID{phone: g} }
	for text, want := range map[string]bool{
		message("INVITE"+bob, alice):                                  true,
		message("BYE"+bob, route(p2)):                                 true,
		message("SIP/2.0 200 OK", via(p2)):                            true,
		message("INVITE" + bob):                                       false,
		message("INVITE"+bob, "From: <sip:carol@ims.test>;tag=f"):     false,
		message("INVITE"+bob, alice, "Route: <sip:bad@192.0.2.1;lr>"): false,
		message("CANCEL"+bob, alice):                                  false,
		message("ACK"+bob, alice):                                     false,
		message("REGISTER"+bob, alice, route(p2)):                     false,
		message("BYE"+bob, alice, route(p1)):                          false,
		message("SIP/2.0 200 OK", via(p1)):                            false,
		message("SIP/2.0 200 OK", via(s2)):                            false,
		message("SIP/2.0 200 OK"):                                     false,
	} {
		m, err := sipmsg.Parse([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		in := Input{Message: m, Entry: 'p', Flow: phone, State: cluster(t), Sealer: sealer, Tables: tables{}, Home: home.Network{Domain: "ims.test"}}
		if Stays(in, p2) != want {
			t.Errorf("stays is %v:\n%s", !want, text)
		}
		for _, in.Tables = range []tables{{flows: at(p2)}, {flows: at(p1), other: at(p2)}, {flows: at(p2), other: at(p1)}} {
			if d := Decide(in); want && (d.Verdict != To || d.Group != p2) {
				t.Errorf("a front with %v decides %+v:\n%s", in.Tables, d, text)
			}
		}
	}
}
