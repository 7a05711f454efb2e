package pn

import (
	"bellwether/controller/machine/cadence"
	"bellwether/cscf/transaction"
	"bellwether/ha/chord/overlay"
)

// watchAwaited has the links probed quickly on which a query, a SIP transaction or a call waits,
// until the PN is closed.
func (p *PN) watchAwaited() {
	for cadence.Sleep(p.ctx, overlay.WatchTime/2) {
		p.post(func() {
			pns := append(p.Peers.Asked(), p.Calls.FarPNs()...)
			for _, group := range p.layer.AwaitedGroups() {
				pns = append(pns, p.hops.pn(transaction.Peer{Group: group}))
			}
			p.Peers.Ring.Watch(pns...)
		})
	}
}
