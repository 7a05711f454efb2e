package cscftest_test

import (
	"testing"

	"bellwether/controller/state"
	. "bellwether/cscf/cscftest"
	"bellwether/cscf/report/cdr"
)

func TestTheLegsOfAWebCallHaveItsICID(t *testing.T) {
	for name, addr := range map[string]string{"the proxy on a node": "127.0.0.1:7060", "not a phone that poses as one": "192.0.2.9:7060"} {
		threePhones(t, name, func(t *testing.T, c *ims, _, bob, carol *Phone) {
			c.Subscriber("web", "sip:web@ims.test")
			c.Apply(state.MMTel{IMPI: "carol", ForwardAlways: "bob"}.Put())
			proxy, id := c.NewPhone("a", addr, "web", "sip:web@ims.test"), cdr.NewID()
			registered(proxy)
			first := answers(proxy, bob, offers(proxy, bob.AOR, "User-Agent: Bellwether", "Call-ID: "+id))
			bob.Send(bob.InDialog("REFER", first.got, first.answer, "Refer-To: <"+carol.AOR+">"))
			proxy.Answer(proxy.Expect(0, "REFER"), 202)
			bob.Expect(202, "REFER")
			second := answers(proxy, carol, offers(proxy, carol.AOR, "User-Agent: Bellwether", "Call-ID: "+id+"-2"))
			sendBye(proxy, bob, first.sent, first.ok)
			sendBye(proxy, carol, second.sent, second.ok)

			web, _ := cdr.WebLeg(id)
			records, trusted := c.takeRecords(), proxy.Addr.Addr().IsLoopback()
			if len(records) != 2 || records[0].LegReason != "" || records[1].LegReason != "transfer" {
				t.Fatalf("the records are %+v", records)
			}
			for _, r := range records {
				if (r.ICID == web.ICID) != trusted || (r.Parent == id) != trusted {
					t.Errorf("the leg to %s has the ICID %s and the parent %q; the proxy's record is %+v", r.To, r.ICID, r.Parent, web)
				}
			}
		})
	}
}
