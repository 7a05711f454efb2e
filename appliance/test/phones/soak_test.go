//go:build soak

package phones

import (
	"fmt"
	"testing"
)

// TestEveryPairOfPhones has each phone call each other one, so across all transports,
// within each NAT and between them, before and after a failover.
func TestEveryPairOfPhones(t *testing.T) {
	for layout := range 2 {
		t.Run(fmt.Sprint("layout ", layout), func(t *testing.T) {
			o := newOffice(t)
			o.startPhones(t, layout)
			o.acrossFailover(t, func(t *testing.T) {
				o.everyPair(t)
				o.callsAndTransfers(t)
			})
			udp := []*phone{o.linphone[0], o.baresip[0]}
			step(t, "the NAT gives new ports", func(t *testing.T) { o.newPorts(t, udp[layout], udp[1-layout]) })
		})
	}
}

func (o *office) everyPair(t *testing.T) {
	for _, caller := range o.phones() {
		for _, callee := range o.phones() {
			if caller != callee {
				name := fmt.Sprintf("%s over %s calls %s over %s", caller.kind, caller.transport, callee.kind, callee.transport)
				step(t, name, func(t *testing.T) { calls(t, caller, callee) })
			}
		}
	}
}

// TestUDPPhonesOutliveTheirServer powers off the node whose address the phones were
// given. TCP and TLS connections end with that node, so only UDP is judged.
func TestUDPPhonesOutliveTheirServer(t *testing.T) {
	o := newOffice(t)
	o.startPhones(t, 0)
	b, l := o.baresip[0], o.linphone[0]
	call(t, b, l)
	o.powerOff(t, 0)
	continueCall(t, b, l)
	calls(t, b, l)
	calls(t, l, b)
}
