package p2p

import (
	"fmt"
	"net/url"
	"slices"
	"testing"

	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
	"bellwether/cscf/ua"
	"bellwether/packaging/eventually"
	"bellwether/packaging/soak"
)

func TestAPhoneSendsAnOutsideCallOnToAMobile(t *testing.T) {
	const mobile = "+491711234567"
	ring := newRing(t, 1, "1001")
	o, desk := operate(t, ring[0]), newPhone(t, "1001", ring[0], false)
	o.set("dial.country", "DE")
	acme := o.provider("acme", nil)
	o.route(api.Route{Match: "+4930555009", Users: []string{"1001"}})
	desk.register(200)
	callersEnd, callersOffer := acme.listenRTP()
	mobilesEnd, mobilesAnswer := acme.listenRTP()

	acme.ring("+4930555009", callersOffer)
	moved := desk.expect("INVITE").Response(302, "", desk.user)
	moved.Add(sipmsg.Contact, "<"+number(mobile)+">")
	desk.send(moved)
	forwarded := acme.expect("INVITE")
	acme.answer(forwarded, mobilesAnswer)
	ok := acme.expect(200)
	callersEnd.isHeardBy(t, mobilesEnd, ok)
	mobilesEnd.isHeardBy(t, callersEnd, forwarded)
	acme.send(inDialog(acme, "BYE", "sip:"+acme.server.String(), ok, true))

	want := []string{"acme> " + number(outsider), ">acme " + number("1001")}
	slices.Sort(want)
	eventually.NoError(t, soak.HangTimeout, func() error {
		page, err := o.CallRecords(t.Context(), api.CallRecordQuery{Limit: 5})
		var got []string
		for _, r := range page.Records {
			got = append(got, r.TrunkIn+">"+r.TrunkOut+" "+r.Caller)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			return fmt.Errorf("the records are %q, %v; want %q", got, err, want)
		}
		return nil
	})
}

func TestAnAttendedTransferReachesTheMobileThatHasAnswered(t *testing.T) {
	simulate(t, func(t *testing.T) {
		const mobile = "+491711234567"
		ring := newRing(t, 1, "1001", "1002", "1003")
		o, desk, colleague := operate(t, ring[0]), newPhone(t, "1001", ring[0], false), newPhone(t, "1002", ring[0], false)
		o.set("dial.country", "DE")
		acme := o.provider("acme", nil)
		o.awaitTrunk("acme", "up")
		_, err := o.SetUserServices(t.Context(), api.ServicesChange{User: "1003", Forward: new(mobile)})
		must(t, err)
		o.explains(api.RouteQuery{Number: "1003"}, "acme carries a forwarded call only for the phones of PN")
		desk.register(200)
		colleague.register(200)
		connect := func(dialled string, answerer *phone) (got, ok *sipmsg.Message) {
			desk.dial(number(dialled))
			got = answerer.expect("INVITE")
			answerer.answer(got, offer)
			ok = desk.expect(200)
			desk.acknowledge(ok)
			answerer.expect("ACK")
			return got, ok
		}
		_, first := connect("1002", colleague)
		outside, second := connect("1003", acme)

		replaces := second.CallID() + ";to-tag=" + second.ToTag() + ";from-tag=" + second.FromTag()
		colleague.dial(number("1003"), "Replaces: "+replaces) // nobody has referred it yet
		colleague.expect(403)
		refer := inDialog(desk, "REFER", "sip:"+colleague.contact, first, true)
		refer.Set(sipmsg.ReferTo, "<"+number("1003")+"?Replaces="+url.QueryEscape(replaces)+">")
		desk.send(refer)
		refer = colleague.expect("REFER")
		colleague.respond(refer, 202)
		referral, _ := ua.ParseRefer(refer)
		colleague.dial(referral.Target, "Replaces: "+referral.Replaces)
		if got := acme.expect("INVITE"); got.CallID() != outside.CallID() || got.ToTag() == "" {
			t.Errorf("the mobile gets a new call:\n%s", got.Bytes())
		}
	})
}
