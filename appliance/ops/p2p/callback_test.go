package p2p

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"bellwether/controller/api"
	"bellwether/cscf/service/emergency/emergencytest"
	"bellwether/cscf/sipmsg"
)

// connected has the callee answer the INVITE that is on its way, and returns that.
func connected(caller, callee *phone) (invite *sipmsg.Message, hangUp func()) {
	caller.t.Helper()
	invite = callee.expect("INVITE")
	callee.answer(invite, offer)
	ok := caller.expect(200)
	target := caller.acknowledge(ok)
	callee.expect("ACK")
	return invite, func() {
		caller.t.Helper()
		caller.send(inDialog(caller, "BYE", target, ok, true))
		callee.respond(callee.expect("BYE"), 200)
		caller.expect(200)
	}
}

// callIn sends a provider's INVITE.
func (p *phone) callIn(number string, headers ...string) *sipmsg.Message {
	m := p.request("INVITE", "sip:"+number+"@"+p.server.String(), headers...)
	m.SetBody("application/sdp", []byte(offer))
	p.send(m)
	return m
}

// isRefused wants a refusal of an INVITE, and acknowledges it.
func (p *phone) isRefused(invite *sipmsg.Message) {
	p.t.Helper()
	refusal := p.receive()
	if refusal.Status() < 400 {
		p.t.Fatalf("%s wants a refusal, and got\n%s", p.user, refusal.Bytes())
	}
	ack := invite.Clone()
	cseq, _ := invite.CSeq()
	raw := strings.NewReplacer("INVITE sip:", "ACK sip:", fmt.Sprint(cseq, " INVITE"), fmt.Sprint(cseq, " ACK")).Replace(string(ack.Bytes()))
	ack, err := sipmsg.Parse([]byte(raw))
	must(p.t, err)
	ack.Set(sipmsg.To, header(refusal, "To"))
	p.send(ack)
}

func withoutRelay(number string) func(*api.TrunkSettings) {
	return func(s *api.TrunkSettings) { s.Number, s.Relay = number, "never" }
}

//test:long -short
func TestEveryEmergencyCallOfARingLeavesAndIsCalledBack(t *testing.T) {
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 2, "21", "22")
		o := operate(t, ring[0])
		o.set("dial.country", emergencytest.Country)
		provider, desk := o.provider("acme", withoutRelay(emergencytest.MainNumber)), newPhone(t, "21", ring[0], false)
		desk.register(200)
		emergencytest.Network{
			Short: testing.Short(),
			Admin: func() api.DialPlanSource { return o.Client }, Set: o.set, Domain: domain, Trunk: "acme", Caller: "21", Absent: "22",
			CallOut: func(uri string, headers ...string) (*sipmsg.Message, func()) {
				desk.dial(uri, headers...)
				return connected(desk, provider)
			},
			CallIn: func(number string, headers ...string) (*sipmsg.Message, func()) {
				provider.callIn(number, headers...)
				return connected(provider, desk)
			},
			CallPast: func(uri string, refusals int) (invites []*sipmsg.Message, hangUp func()) {
				desk.dial(uri)
				for range refusals {
					invites = append(invites, provider.refuses(404))
				}
				answered, hangUp := connected(desk, provider)
				return append(invites, answered), hangUp
			},
			Refused: func(number string, headers ...string) { provider.isRefused(provider.callIn(number, headers...)) },
		}.Run(t)
	})
}

func TestAnEmergencyCallShowsItsBranchsNumberAndIsCalledBackThere(t *testing.T) {
	const berlin, munich, direct = "+49305550100", "+49895550100", "+49305550103"
	simulate(t, func(t *testing.T) {
		ring := newRing(t, 3, "103")
		north, south, ship := operate(t, ring[0]), operate(t, ring[1]), operate(t, ring[2])
		north.set("dial.country", "DE")
		hq := north.provider("hq", func(s *api.TrunkSettings) { s.Number, s.Relay, s.ShareEmergency = berlin, "never", true })
		south.explains(api.RouteQuery{Number: "112"}, "trunk hq")
		own := south.provider("own", withoutRelay(munich))
		south.route(api.Route{Match: direct, Users: []string{"103"}})
		north.explains(api.RouteQuery{Number: direct, FromTrunk: "hq"}, "sip:103")
		desk, laptop := newPhone(t, "103", ring[0], false), newPhone(t, "103", ring[1], true)
		desk.register(200)
		laptop.register(200)
		time.Sleep(time.Second) // a phone that registers after the call would ring too
		shows := func(from, provider *phone, want string) {
			t.Helper()
			invite, hangUp := connected(from, provider)
			if got := header(invite, "P-Asserted-Identity"); !strings.Contains(got, want) {
				t.Errorf("%s gets the caller id %s, want %s", provider.user, got, want)
			}
			hangUp()
			time.Sleep(2 * time.Second) // until the status of each PN has it
		}
		rings := func(provider *phone, number string, p *phone) {
			t.Helper()
			provider.callIn(number)
			_, hangUp := connected(provider, p)
			hangUp()
		}

		laptop.dial(number("112"))
		shows(laptop, own, munich)
		rings(own, munich, laptop)
		laptop.dial(number("112"))
		own.refusesAll(503, "112", "110")
		shows(laptop, hq, munich)
		desk.dial(number("112"))
		shows(desk, hq, direct) // and so the desk has had no INVITE

		step(t, "any trunk may bring the callback, also after a restart", func(*testing.T) {
			ring[1].stop()
			ring[1] = start(t, ring[1].Dir, nil)
			south.awaitTrunk("own", "up")
			rings(own, munich, laptop)
			rings(own, direct, desk)
		})
		step(t, "a phone that has restarted rings beside its old binding", func(t *testing.T) {
			restarted := newPhone(t, "103", ring[0], false)
			restarted.register(200)
			rings(hq, direct, restarted)
		})
		step(t, "any PN shows and ends it", func(t *testing.T) {
			if s, err := ship.Status(t.Context()); err != nil || len(s.Callbacks) != 2 || s.Callbacks[0].String() != "calls to "+direct+" ring sip:103@"+domain+" first" {
				t.Errorf("the status has %v, %v", s.Callbacks, err)
			}
			_, err := ship.EndCallback(t.Context(), api.CallbackEnd{Number: "089 5550100"})
			must(t, err)
			own.isRefused(own.callIn(munich))
			hq.isRefused(hq.callIn(munich))
		})
	})
}
