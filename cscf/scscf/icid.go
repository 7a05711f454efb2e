package scscf

import (
	"cmp"
	"time"

	"bellwether/cscf/report/charging"
)

// transferorsDialog is the argument of charging.CompleteRefer.
func (t *dialogTable) transferorsDialog(callID, localTag, remoteTag string) charging.Dialog {
	l := t.shard(callID)
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, tags := range [...][2]string{{localTag, remoteTag}, {remoteTag, localTag}} {
		for _, k := range l.allLegs(hashOf(callID, tags[0])) {
			e := l.sets[k]
			if d := e.find(hashOf("", tags[1])); d != nil && d.Confirmed && time.Now().Before(e.ends()) {
				return charging.Dialog{Leg: e.Leg.Below(cmp.Or(e.Bill, e.Leg.Parent)), PeerIsCallee: i == 0, Answered: e.Answered}
			}
		}
	}
	return charging.Dialog{}
}
