package p2p

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua"
)

// threeDesks returns the registered phones of 21, 22 and 23, each at its own PN.
func threeDesks(t *testing.T) (ring []*node, alice, bob, carol *phone) {
	ring = newRing(t, 3, "21", "22", "23")
	alice, bob, carol = newPhone(t, "21", ring[0], false), newPhone(t, "22", ring[1], false), newPhone(t, "23", ring[2], false)
	for _, p := range []*phone{alice, bob, carol} {
		p.register(200)
	}
	return ring, alice, bob, carol
}

// talksTo returns the 200 of a call that the callee answers, or the media server if that is nil.
func (p *phone) talksTo(callee *phone, dialled string, headers ...string) *sipmsg.Message {
	p.t.Helper()
	if p.dial(number(dialled), headers...); callee != nil {
		callee.answer(callee.expect("INVITE"), offer)
	}
	ok := p.receive()
	if ok.Status() == 180 {
		ok = p.receive()
	}
	if ok.Status() != 200 {
		p.t.Fatalf("%s is not answered:\n%s", dialled, ok.Bytes())
	}
	if p.acknowledge(ok); callee != nil {
		callee.expect("ACK")
	}
	return ok
}

// refer sends a REFER in a call that the phone has made.
func (p *phone) refer(ok *sipmsg.Message, target string, headers ...string) {
	contact, _ := sipmsg.ParseNameAddr(header(ok, "Contact"))
	m := inDialog(p, "REFER", contact.URI, ok, true)
	m.Add(sipmsg.ReferTo, "<"+target+">")
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		m.AddNamed(name, value)
	}
	p.send(m)
}

// acceptsRefer answers the REFER of a transferor.
func (p *phone) acceptsRefer(transferor *phone) ua.Referral {
	p.t.Helper()
	m := p.expect("REFER")
	p.respond(m, 202)
	transferor.expect(202)
	referral, _ := ua.ParseRefer(m)
	return referral
}

// transferResult returns the final status that the NOTIFYs of a REFER report.
func (p *phone) transferResult() string {
	p.t.Helper()
	for {
		m := p.receive()
		if !m.IsRequest() {
			continue
		}
		if p.respond(m, 200); strings.HasPrefix(header(m, "Subscription-State"), "terminated") {
			return strings.Fields(string(m.Body()))[1]
		}
	}
}

func replacing(ok *sipmsg.Message) string {
	return ua.Replaces{CallID: ok.CallID(), ToTag: ok.ToTag(), FromTag: ok.FromTag()}.String()
}

func TestOnlyATransferByItsTargetGetsPastAForwarding(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring, alice, bob, carol := threeDesks(t)
		_, err := operate(t, ring[0]).SetUserServices(t.Context(), api.ServicesChange{User: "23", Forward: new("21")})
		must(t, err)
		time.Sleep(10 * time.Second) // every PN learns it
		claims := []string{"Referred-By: <" + number("21") + ">", "P-Charging-Vector: icid-value=1;bw-reason=transfer;bw-transferor=21"}
		bob.talksTo(alice, "23", claims...)

		alice.refer(alice.talksTo(bob, "22"), number("23"))
		bob.acceptsRefer(alice)
		bob.talksTo(carol, "23")

		second := newPhone(t, "22", ring[1], false)
		second.refer(second.talksTo(bob, "22"), number("23"), claims...)
		bob.acceptsRefer(second)
		bob.talksTo(alice, "23", claims...)
	})
}

func TestWhoMayReplaceADialog(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring, alice, bob, carol := threeDesks(t)
		first, second := alice.talksTo(bob, "22"), alice.talksTo(carol, "23")
		for value, status := range map[string]int{
			replacing(second): 403, second.CallID(): 481, ";": 481, second.CallID() + ";to-tag=;from-tag=": 481,
			strings.Repeat("x", 8000) + replacing(second): 481, replacing(second) + ", " + replacing(first): 481,
		} {
			bob.dial(number("23"), "Replaces: "+value)
			bob.expect(status)
		}
		carol.refer(carol.talksTo(bob, "22"), number("22")+"?Replaces="+url.QueryEscape(replacing(first)))
		carol.expect(403)

		alice.refer(first, number("23")+"?Replaces="+url.QueryEscape(replacing(second)))
		referral := bob.acceptsRefer(alice)
		time.Sleep(time.Second)
		for _, n := range ring {
			n.stop()
			start(t, n.Dir, nil)
			time.Sleep(5 * time.Second)
		}
		bob.talksTo(carol, "23", "Replaces: "+referral.Replaces)
	})
}

func TestTheMediaServerIsATransferee(t *testing.T) {
	for name, tt := range map[string]struct{ referred, target, replaced, result string }{
		"a room takes a colleague":              {referred: "70", target: "22", result: "200"},
		"no room calls a room":                  {referred: "70", target: "70", result: "480"},
		"no two rooms are joined":               {referred: "70", target: "71", replaced: "71", result: "403"},
		"the login of phones is not handed on":  {referred: "*98", target: "22", result: "403"},
		"nobody is joined with an open mailbox": {referred: "70", target: "*97", replaced: "*97", result: "403"},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t *testing.T) {
				ring := newRing(t, 1, "21", "22")
				o, alice, bob := operate(t, ring[0]), newPhone(t, "21", ring[0], false), newPhone(t, "22", ring[0], false)
				bob.register(200)
				for _, room := range []string{"70", "71"} {
					_, err := o.SetRoom(t.Context(), api.RoomChange{Number: room})
					must(t, err)
				}
				ok, target := alice.talksTo(nil, tt.referred), number(tt.target)
				if tt.replaced != "" {
					target += "?Replaces=" + url.QueryEscape(replacing(alice.talksTo(nil, tt.replaced)))
				}
				if alice.refer(ok, target); tt.result == "200" {
					bob.answer(bob.expect("INVITE"), offer)
				}
				if got := alice.transferResult(); got != tt.result {
					t.Errorf("the transfer ends with %s, want %s", got, tt.result)
				}
			})
		})
	}
}
