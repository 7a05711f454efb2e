//go:build !race || soak

package sim

import (
	"context"
	"errors"
	"testing"
	"time"

	"bellwether/appliance/lab/phone"
	"bellwether/appliance/test/sim/example"
	"bellwether/controller/machine"
	"bellwether/cscf/diameter"
)

func TestTheExamplesHandsetsCallEachOtherTheDeskAnd112(t *testing.T) {
	const gateSIM, workshopSIM = "001010000000001", "001010000000002"
	h := new(everySIM)
	answer := func(ctx context.Context, peer string, m *diameter.Message) *diameter.Message {
		return h.answerWith(ctx, peer, m, map[string]string{gateSIM: "491713920001", workshopSIM: "491713920002"})
	}
	inBubble(t, func(t *testing.T, story *story) {
		ctx, c := t.Context(), newCluster(t, setup{1, 1, methods[0]}, story, withHSS([]string{domain}, answer))
		c.boot()
		c.set("ipsec.mode", "on")
		c.set("ipsec.optional_for", gateSIM+","+workshopSIM) // the simulated handsets have no ESP
		c.cxNode()
		provider := example.NewProvider(t, c.net)
		example.Apply(t, c.all[0].admin, "../../../packaging/examples/mobile/mobile.yaml", "provider.password")
		gate, workshop := c.switchOn(gateSIM), c.switchOn(workshopSIM)
		c.must(errors.Join(gate.Register(ctx), workshop.Register(ctx)))
		time.Sleep(time.Second)

		desk, err := phone.New(phone.Config{
			Machine: machine.Machine{Virtual: c.phones.Start("desk")}, AOR: "sip:100@" + domain, Password: example.Password, Domain: domain,
			LocalIP: address(100), Proxy: c.all[0].proxy(), Ordinary: true, Quiet: true,
		})
		c.must(err)
		defer desk.Close()
		c.must(desk.Register(ctx))

		dial := func(p *phone.Phone, number, outside string) {
			t.Helper()
			rung := false // a mailbox answers without ringing
			r, err := p.Call(ctx, "sip:"+number+"@"+domain, phone.CallOptions{Hold: time.Second, OnRinging: func() { rung = true }})
			if got := provider.TakeCall(); err != nil || r.Status != 200 || got != outside || rung != (outside == "") {
				t.Errorf("a call to %s gets %d, %v; it has rung: %t; the provider sees %q, want %q", number, r.Status, err, rung, got, outside)
			}
		}
		dial(gate, "01713920002", "")
		dial(workshop, "100", "")
		dial(desk, "600", "")
		dial(gate, "112", "account 5550100 calls 112 as +491713920001")
		if user, err := c.all[0].admin.Subscriber(ctx, gateSIM); user.Name != "Gate" {
			t.Errorf("the first handset is %+v, %v", user, err)
		}
	})
}
