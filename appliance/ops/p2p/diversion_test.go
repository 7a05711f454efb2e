package p2p

import (
	"fmt"
	"slices"
	"testing"

	"bellwether/controller/api"
	"bellwether/cscf/sipmsg"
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
	o.awaitTrunk("acme", "up")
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
